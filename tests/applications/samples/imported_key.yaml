# What deletes_old_material begins with. It is not in keys.yaml, because a cluster with an EXTERNAL
# key generates RSA wrapping keys, which takes more CPU time than the rest of a sample's run.
version: 1
keys:
  - id: mrk-000000000000000000000000000000a6
    account: "000000000000"
    region: us-east-1
    replicas: [eu-west-1]
    origin: EXTERNAL
    aliases: [alias/vault]
    materials:
      - {bytes: AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQE=}
      - {bytes: AgICAgICAgICAgICAgICAgICAgICAgICAgICAgICAgI=}
