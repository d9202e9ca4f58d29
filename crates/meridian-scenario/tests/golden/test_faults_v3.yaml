version: 3
name: test-faults
about: "Every effect of a test fault: \"all\" of them."
topology: {regions: [us-east-1, eu-west-1]}
tests: ["tests/test_orders.py::test_seal[a: b]"]
limits: [at most 2 keys left, replicas can decrypt]
test_faults:
  - test: "tests/test_orders.py::test_seal[a: b]"
    in: app/orders.py::seal
    region: us-east-1
    operation: Encrypt
    call: 2
    effect: {refuse: {code: ThrottlingException, attempts: 5}}
  - test: "tests/test_orders.py::test_seal[a: b]"
    phase: setup
    fixture: key
    region: us-east-1
    operation: CreateAlias
    effect: {stale: ALIAS}
    until: {requests: 3, region: us-east-1}
    for: 3s
  - {region: us-east-1, operation: Decrypt, effect: {outage: {code: ServiceUnavailable, brief: true}}}
  - {region: us-east-1, operation: CreateKey, effect: lose}
  - {region: us-east-1, operation: Sign, effect: {delay: 1200ms}}
  - {region: us-east-1, operation: Verify, effect: hang}
  - region: us-east-1
    operation: ReplicateKey
    effect: {fault: {keys: {region: eu-west-1}, stretch: {phase: CREATING}}}
  - region: eu-west-1
    operation: GenerateDataKey
    effect: {other_client: {operation: RotateKeyOnDemand, region: us-east-1}}
