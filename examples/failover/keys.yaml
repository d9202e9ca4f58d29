# A multi-Region key with imported key material that has been rotated once.
version: 4
keys:
  - name: orders
    origin: EXTERNAL
    region: us-east-1
    replicas: [eu-west-1]
    aliases: [alias/orders]
    materials: [1, 2]
