# The steps and the output of `meridian demo rotation`.
version: 1
name: rotation
about: Rotating imported key material in three regions, with one region partitioned
topology: {regions: [us-east-1, eu-west-1, ap-southeast-2]}
keys:
  - {name: key, origin: external, region: us-east-1, replicas: [eu-west-1, ap-southeast-2], materials: [1]}
time_limit: 2m
timeline:
  - say: |
      1  A multi-Region key with imported key material
      Its origin is EXTERNAL: you import the same key material into every region.
  - show: key
    say: The first key material, M1, is imported in each region.
    text: |
      us-east-1: primary, Enabled; M1 CURRENT here
      eu-west-1: replica, Enabled; M1 CURRENT here
      ap-southeast-2: replica, Enabled; M1 CURRENT here
  - region: eu-west-1
    say: eu-west-1 encrypts with M1.
    call: {encrypt: {key: key, as: before}}
    expect: {answer: {material: 1}}

  - say: |
      2  New key material is imported into the primary key first
      It cannot be used for encryption until every region can decrypt with it.
  - {region: us-east-1, call: {import: {key: key, material: 2, as: new}}}
  - show: key
    say: M2 is imported in us-east-1. Only its ID is replicated to the other regions.
    text: |
      us-east-1: primary, Enabled; M1 CURRENT here; M2 PENDING_MULTI_REGION_IMPORT_AND_ROTATION here
      eu-west-1: replica, Enabled; M1 CURRENT here; M2 PENDING_MULTI_REGION_IMPORT_AND_ROTATION missing
      ap-southeast-2: replica, Enabled; M1 CURRENT here; M2 PENDING_MULTI_REGION_IMPORT_AND_ROTATION missing
  - region: us-east-1
    say: "RotateKeyOnDemand fails, as it does in AWS: KMSInvalidStateException"
    call: {rotate: {key: key}}
    expect: {error: "KMSInvalidStateException: has not been imported for replicas"}

  - say: |
      3  A network partition isolates ap-southeast-2
      Clients can still reach it, but replication to and from it stops.
  - {step: cut, for: 1m, fault: {region: ap-southeast-2, cut: {}}}
  - {region: eu-west-1, call: {import: {key: key, material: 2, as: existing}}}
  - {region: ap-southeast-2, call: {import: {key: key, material: 2, as: existing}}}
  - show: key
    say: Both replicas import M2. us-east-1 gets one acknowledgement and waits for the other.
    text: |
      us-east-1: primary, Enabled; M1 CURRENT here; M2 PENDING_MULTI_REGION_IMPORT_AND_ROTATION here
      eu-west-1: replica, Enabled; M1 CURRENT here; M2 PENDING_MULTI_REGION_IMPORT_AND_ROTATION here
      ap-southeast-2: replica, Enabled; M1 CURRENT here; M2 PENDING_MULTI_REGION_IMPORT_AND_ROTATION here
  - heal: cut
  - show: key
    say: The partition ends, and every region becomes ready to rotate.
    text: |
      us-east-1: primary, Enabled; M1 CURRENT here; M2 PENDING_ROTATION here
      eu-west-1: replica, Enabled; M1 CURRENT here; M2 PENDING_ROTATION here
      ap-southeast-2: replica, Enabled; M1 CURRENT here; M2 PENDING_ROTATION here

  - say: |
      4  The rotation, with ap-southeast-2 partitioned again
      One request starts it. It takes effect when every region has acknowledged it.
  - {step: cut-again, for: 1m, fault: {region: ap-southeast-2, cut: {}}}
  - {region: us-east-1, call: {rotate: {key: key}}}
  - show: key
    say: RotateKeyOnDemand succeeds immediately. The rotation waits for ap-southeast-2.
    text: |
      us-east-1: primary, Enabled, rotating; M1 CURRENT here; M2 PENDING_ROTATION here
      eu-west-1: replica, Enabled, rotating; M1 CURRENT here; M2 PENDING_ROTATION here
      ap-southeast-2: replica, Enabled; M1 CURRENT here; M2 PENDING_ROTATION here
  - region: us-east-1
    say: Meanwhile us-east-1 keeps encrypting with M1,
    call: {encrypt: {key: key, as: meanwhile}}
    expect: {answer: {material: 1}}
  - region: ap-southeast-2
    say: and so does the isolated ap-southeast-2.
    call: {encrypt: {key: key, as: alone}}
    expect: {answer: {material: 1}}
  - heal: cut-again
  - show: key
    say: The partition ends, and the rotation completes automatically.
    text: |
      us-east-1: primary, Enabled; M1 NON_CURRENT here; M2 CURRENT here
      eu-west-1: replica, Enabled; M1 NON_CURRENT here; M2 CURRENT here
      ap-southeast-2: replica, Enabled; M1 NON_CURRENT here; M2 CURRENT here
  - region: eu-west-1
    say: eu-west-1 encrypts with M2.
    call: {encrypt: {key: key, as: after}}
    expect: {answer: {material: 2}}

  - say: |
      5  Every region can decrypt every ciphertext
      They were encrypted in three regions, before, during and after the rotation.
  - {region: us-east-1, call: {decrypt: {ciphertext: before}}, expect: {answer: {material: 1}}}
  - {region: eu-west-1, call: {decrypt: {ciphertext: before}}, expect: {answer: {material: 1}}}
  - region: ap-southeast-2
    say: Every region decrypts the ciphertext from before the rotation (eu-west-1, M1).
    call: {decrypt: {ciphertext: before}}
    expect: {answer: {material: 1}}
  - {region: us-east-1, call: {decrypt: {ciphertext: meanwhile}}, expect: {answer: {material: 1}}}
  - {region: eu-west-1, call: {decrypt: {ciphertext: meanwhile}}, expect: {answer: {material: 1}}}
  - region: ap-southeast-2
    say: Every region decrypts the ciphertext from during the rotation (us-east-1, M1).
    call: {decrypt: {ciphertext: meanwhile}}
    expect: {answer: {material: 1}}
  - {region: us-east-1, call: {decrypt: {ciphertext: alone}}, expect: {answer: {material: 1}}}
  - {region: eu-west-1, call: {decrypt: {ciphertext: alone}}, expect: {answer: {material: 1}}}
  - region: ap-southeast-2
    say: Every region decrypts the ciphertext from the isolated region (ap-southeast-2, M1).
    call: {decrypt: {ciphertext: alone}}
    expect: {answer: {material: 1}}
  - {region: us-east-1, call: {decrypt: {ciphertext: after}}, expect: {answer: {material: 2}}}
  - {region: eu-west-1, call: {decrypt: {ciphertext: after}}, expect: {answer: {material: 2}}}
  - region: ap-southeast-2
    say: Every region decrypts the ciphertext from after the rotation (eu-west-1, M2).
    call: {decrypt: {ciphertext: after}}
    expect: {answer: {material: 2}}
