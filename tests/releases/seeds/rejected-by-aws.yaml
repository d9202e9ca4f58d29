# 909de28 checked only the grammar of these policies, and only the prefix of an alias.
version: 1
authorization: enforced
accounts:
  - id: "111122223333"
    users:
      - name: ann
        access_keys: [{id: AKIAANN, secret: ann-secret}]
        policies:
          - Statement: {Sid: use-keys, Effect: Allow, Action: "kms:*", Resource: "*"}
          - Id: no-new-keys
            Statement: {Effect: Deny, Action: "kms:CreateKey", Resource: "*"}
    roles:
      - name: anyone
        trust: {Statement: {Effect: Allow, Principal: "*", Action: "sts:*"}}
        policies: [{Statement: {Effect: Allow, Action: "kms:Encrypt", Resource: "arn:aws:*:*:*:*"}}]
keys:
  - id: 00000000-0000-4000-8000-000000000001
    account: "111122223333"
    region: us-east-1
    aliases: [alias/orders-v2]
  - id: mrk-1234abcd12ab34cd56ef1234567890ab
    account: "111122223333"
    region: us-east-1
    replicas: [eu-west-1]
    aliases: [alias/orders.v2]
    policy:
      Statement:
        Sid: Orders – encrypt only
        Effect: Allow
        Principal: {AWS: "111122223333"}
        Action: kms:Encrypt
        Resource: "*"
