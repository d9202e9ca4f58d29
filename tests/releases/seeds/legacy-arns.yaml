# Has the ARNs that 909de28 gave keys and callers in us-iso-east-1.
version: 1
authorization: open
accounts:
  - id: "111122223333"
    users:
      - name: carol
        access_keys: [{id: AKIACAROL, secret: carol-secret}]
        policies: &denied
          - Statement:
              - {Effect: Allow, Action: "*", Resource: "*"}
              - Effect: Deny
                Action: "kms:*"
                Resource: &first arn:aws:kms:us-iso-east-1:111122223333:key/00000000-0000-4000-8000-000000000001
    roles:
      - {name: deny, policies: *denied}
      - name: allow
        policies: [{Statement: {Effect: Allow, Action: "kms:*", Resource: *first}}]
      - name: not-resource
        policies: [{Statement: {Effect: Allow, Action: "kms:*", NotResource: *first}}]
      - name: wildcard
        policies: [{Statement: {Effect: Allow, Action: "kms:*", Resource: "arn:aws:kms:*:*:key/*1"}}]
      - name: other-partition
        policies: [{Statement: {Effect: Allow, Action: "kms:*", Resource: "arn:aws-cn:kms:*"}}]
      - name: for-ann
        trust:
          Statement:
            Effect: Allow
            Action: sts:AssumeRole
            Principal: {AWS: &ann "arn:aws:iam::000000000000:user/ann"}
keys:
  - id: 00000000-0000-4000-8000-000000000001
    account: "111122223333"
    region: us-iso-east-1
    aliases: [alias/first]
  - id: 00000000-0000-4000-8000-000000000002
    account: "111122223333"
    region: us-iso-east-1
    aliases: [alias/second]
  - id: 00000000-0000-4000-8000-000000000003
    account: "000000000000"
    region: us-iso-east-1
    aliases: [alias/principal]
    policy:
      Version: "2012-10-17"
      Statement:
        - {Effect: Allow, Principal: {AWS: *ann}, Action: "kms:Encrypt", Resource: "*"}
  - id: 00000000-0000-4000-8000-000000000004
    account: "000000000000"
    region: us-iso-east-1
    aliases: [alias/denied-principal]
    policy:
      Version: "2012-10-17"
      Statement:
        - {Effect: Allow, Principal: "*", Action: "kms:Encrypt", Resource: "*"}
        - {Effect: Deny, Principal: {AWS: *ann}, Action: "kms:Encrypt", Resource: "*"}
  - id: 00000000-0000-4000-8000-000000000005
    account: "000000000000"
    region: us-iso-east-1
    aliases: [alias/not-principal]
    policy:
      Version: "2012-10-17"
      Statement:
        - {Effect: Allow, Principal: "*", Action: "kms:Encrypt", Resource: "*"}
        - {Effect: Deny, NotPrincipal: {AWS: [*ann, "000000000000"]}, Action: "kms:Encrypt", Resource: "*"}
  - id: 00000000-0000-4000-8000-000000000006
    account: "000000000000"
    region: us-iso-east-1
    aliases: [alias/denied-resource]
    policy:
      Version: "2012-10-17"
      Statement:
        - {Effect: Allow, Principal: "*", Action: "kms:Encrypt", Resource: "*"}
        - {Effect: Deny, Principal: "*", Action: "kms:Encrypt", Resource: "arn:aws:kms:*"}
  - id: 00000000-0000-4000-8000-000000000007
    account: "000000000000"
    region: us-iso-east-1
    aliases: [alias/arn-like]
    policy:
      Version: "2012-10-17"
      Statement:
        - {Effect: Allow, Principal: "*", Action: "kms:Encrypt", Resource: "*"}
        - Effect: Deny
          Principal: "*"
          Action: kms:Encrypt
          Resource: "*"
          Condition: {ArnLike: {"aws:PrincipalArn": "arn:aws:iam::*:user/a*"}}
  - id: 00000000-0000-4000-8000-000000000008
    account: "000000000000"
    region: us-iso-east-1
    aliases: [alias/string-not-equals]
    policy:
      Version: "2012-10-17"
      Statement:
        - {Effect: Allow, Principal: "*", Action: "kms:Encrypt", Resource: "*"}
        - Effect: Deny
          Principal: "*"
          Action: kms:Encrypt
          Resource: "*"
          Condition: {StringNotEquals: {"aws:PrincipalArn": *ann}}
  - id: 00000000-0000-4000-8000-000000000009
    account: "000000000000"
    region: us-iso-east-1
    aliases: [alias/variable]
    policy:
      Version: "2012-10-17"
      Statement:
        - Effect: Allow
          Principal: "*"
          Action: kms:Encrypt
          Resource: "*"
          Condition: {StringEquals: {"kms:EncryptionContext:owner": "${aws:PrincipalArn}"}}
  - id: 00000000-0000-4000-8000-000000000010
    account: "000000000000"
    region: us-iso-east-1
    aliases: [alias/grant]
    policy:
      Version: "2012-10-17"
      Statement:
        - {Effect: Allow, Principal: "*", Action: "kms:ListGrants", Resource: "*"}
    grants:
      - {name: ann, grantee: *ann, retiring: *ann, operations: [Encrypt], context_equals: {owner: *ann}}
