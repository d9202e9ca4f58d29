# For an application that names no region. 909de28 gave it the first of --regions.
version: 1
keys:
  - id: mrk-1234abcd12ab34cd56ef1234567890ab
    account: "000000000000"
    region: us-east-1
    replicas: [eu-west-1]
    aliases: [alias/orders]
