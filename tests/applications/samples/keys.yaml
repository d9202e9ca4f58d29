# What the sample applications begin with.
version: 1
keys:
  - {id: mrk-000000000000000000000000000000a1, account: "000000000000", region: us-east-1, aliases: [alias/tenants]}
  - {id: mrk-000000000000000000000000000000a2, account: "000000000000", region: us-east-1, replicas: [eu-west-1], aliases: [alias/orders]}
  - {id: 00000000-0000-0000-0000-0000000000a3, account: "000000000000", region: us-east-1, aliases: [alias/ca]}
  - {id: 00000000-0000-0000-0000-0000000000a4, account: "000000000000", region: us-east-1, aliases: [alias/next]}
  - {id: 00000000-0000-0000-0000-0000000000a5, account: "000000000000", region: us-east-1, aliases: [alias/records]}
