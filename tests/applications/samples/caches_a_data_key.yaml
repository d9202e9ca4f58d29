version: 1
name: caches-a-data-key
about: The key rotates while the application has a data key of it in its cache.
topology: {regions: [us-east-1]}
keys:
  - {name: records, origin: generated, region: us-east-1, multi_region: false, aliases: [alias/records]}
timeline:
  - {before: DescribeKey, region: us-east-1, call: {rotate: {key: records}}}
  # Steps that wait for the same call run concurrently, so this one waits for the second.
  - {before: "DescribeKey#2", advance: 3s}
