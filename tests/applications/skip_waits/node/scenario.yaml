version: 4
name: one-key
topology: {regions: [us-east-1], nodes_per_region: 1}
keys:
  - {name: orders, region: us-east-1, multi_region: false}
timeline:
  - {say: The key exists.}
