# What all five fixtures do. tests/applications/test_contract.py runs each case in each language.
#
# A case gets a cluster with the options in `start`. Its `source` is a process of the fixture (the
# default), the cluster that MERIDIAN_ENDPOINT has `named`, or one `leased` from `meridian test`.
# A `degraded` one is a named cluster whose process of eu-west-1 was killed.
# The user has the access key AKIAMADEUP in the environment, and a role ARN.
#
# A step is a `call` of the fixture with its arguments, or a `kms` request from outside. It must
# succeed, unless it `fails` with a message that matches. `returns` lists members of the result, with
# strings as regular expressions, and `including` for some items of a list in any order.
# `as` names the result for `$name`; $endpoint is the cluster's.

a cluster has three regions and a gRPC target:
  steps:
    - {call: stop}
    - call: start
      returns: {regions: [us-east-1, eu-west-1, ap-southeast-2], grpc_target: '127\.0\.0\.1:\d+'}
    - {call: getenv, name: MERIDIAN_GRPC_TARGET, returns: $grpc_target}

the next test gets the same process without keys and faults:
  steps: &clean
    - {kms: create_key}
    - {call: refuse, region: us-east-1, code: AccessDeniedException}
    - {call: stop}
    - {call: start, returns: {endpoint: $endpoint}}
    - {kms: list_keys, returns: {Keys: []}}

a leased cluster is given back and reset: {source: leased, steps: *clean}

a reset returns to the seed file:
  start: &seeded {regions: [eu-west-1, us-east-1, ap-southeast-2], seed_file: python/tests/seed.yaml}
  steps: &reset
    - {call: getenv, name: AWS_ENDPOINT_URL_KMS, returns: $endpoint}
    - {kms: create_key}
    - {call: reset}
    - {kms: list_keys, returns: {Keys: [{}]}}
    - {kms: describe_key, KeyId: alias/seeded}
    - {call: stop}
    - {call: start, <<: *seeded, returns: {regions: [eu-west-1, us-east-1, ap-southeast-2]}}

a lease has the seed file and the regions of its test: {source: leased, start: *seeded, steps: *reset}

a test with a seed file does not use the named cluster: {source: named, start: *seeded, steps: *reset}

the named cluster is never reset:
  source: named
  steps:
    - {call: create_imported_key, regions: [us-east-1], as: key}
    - {call: heal}
    - {call: reset, fails: MERIDIAN_ENDPOINT}
    - {call: stop}
    - {call: start}
    - {kms: describe_key, KeyId: $key}

the application gets test credentials:
  steps: &isolated
    - {call: getenv, name: AWS_ENDPOINT_URL_KMS, returns: $endpoint}
    - {call: getenv, name: AWS_ENDPOINT_URL, returns: $endpoint}
    - {call: getenv, name: AWS_ACCESS_KEY_ID, returns: test}
    - {call: getenv, name: AWS_ROLE_ARN, returns: null}

a lease comes with test credentials: {source: leased, steps: *isolated}

the real-AWS option redirects only KMS:
  start: {real_aws: true}
  steps: &real
    - {call: getenv, name: AWS_ENDPOINT_URL_KMS, returns: $endpoint}
    - {call: getenv, name: MERIDIAN_GRPC_TARGET, returns: $grpc_target}
    - {call: getenv, name: AWS_USE_FIPS_ENDPOINT, returns: 'false'}
    - {call: getenv, name: AWS_ENDPOINT_URL, returns: null}
    - {call: getenv, name: AWS_ENDPOINT_URL_STS, returns: null}
    - {call: getenv, name: AWS_CONFIG_FILE, returns: /dev/null}
    - {call: getenv, name: AWS_ACCESS_KEY_ID, returns: AKIAMADEUP}
    - {call: getenv, name: AWS_ROLE_ARN, returns: made-up}

the real-AWS option applies to a lease: {source: leased, start: {real_aws: true}, steps: *real}

the clock advances in all regions or in one:
  steps:
    - {call: advance_clock, ms: 172_800_000}
    - {call: advance_clock, ms: 86_400_000, region: eu-west-1}
    - {call: now, region: us-east-1, hours_ahead: 48}
    - {call: now, region: eu-west-1, hours_ahead: 72}
    - {call: reset}
    - {call: now, region: eu-west-1, hours_ahead: 0}

skipped time ends a fault, and delivers what it held back:
  steps:
    - {call: create_imported_key, regions: [us-east-1], as: key}
    - {call: fault, body: {region: eu-west-1, cut: {}, duration_ms: 3_600_000}}
    - {kms: replicate_key, KeyId: $key, ReplicaRegion: eu-west-1}
    - {call: skip_time, ms: 1_800_000}
    - {kms: describe_key, region: eu-west-1, KeyId: $key, fails: NotFoundException}
    - {call: skip_time, ms: 5_400_000}
    - {kms: describe_key, region: eu-west-1, KeyId: $key}
    - {call: now, region: eu-west-1, hours_ahead: 2}
    - {call: reset}
    - {call: now, region: eu-west-1, hours_ahead: 0}

time is skipped to the millisecond, also while a region is down:
  steps:
    - {call: crash, region: eu-west-1}
    - {call: skip_time, ms: 0}
    - {call: skip_time, ms: 2007}
    - {call: request, method: POST, path: /clock/skip, body: {milliseconds: 0}, returns: {skipped_ms: 2007}}

a skip fails if a region has not caught up:
  source: degraded
  steps:
    - {call: skip_time, ms: 1000, fails: has not caught up.*eu-west-1}

an imported key has its alias and regions:
  steps:
    - {call: create_imported_key, regions: [eu-west-1, us-east-1], alias: pay, material: 0123456789abcdef0123456789abcdef, as: key}
    - kms: describe_key
      KeyId: alias/pay
      returns:
        KeyMetadata:
          KeyId: $key
          Origin: EXTERNAL
          KeyState: Enabled
          MultiRegionConfiguration: {PrimaryKey: {Region: eu-west-1}, ReplicaKeys: [{Region: us-east-1}]}

a key that is not ready in time names the step:
  steps:
    - {call: cut, regions: [us-east-1, eu-west-1]}
    - {call: create_imported_key, regions: [eu-west-1, us-east-1], ms: 200, fails: 'timed out after 200ms while '}

waiting says why the regions are not in sync:
  steps:
    - {call: create_imported_key, regions: [us-east-1], as: key}
    - {call: cut, regions: [eu-west-1, us-east-1], as: cut}
    - {kms: replicate_key, KeyId: $key, ReplicaRegion: eu-west-1}
    - {call: wait_until_regions_agree, ms: 100, fails: not in sync.*eu-west-1}
    - {call: heal_fault, name: $cut}
    - {call: wait_until_regions_agree, ms: 60_000}
    - {kms: describe_key, region: eu-west-1, KeyId: $key}

a fault names a region or a node:
  steps:
    - {call: stale, region: us-east-1/2, ms: 100}
    - {call: crash, region: eu-west-1/leader}
    - {call: crash, region: ap-southeast-2}
    - call: request
      method: GET
      path: /chaos/faults
      returns:
        faults:
          including:
            - {node: us-east-1/2, stale: {by_ms: 100}}
            - {node: 'eu-west-1/\d', crash: {}}
            - {region: ap-southeast-2, crash: {}}

refuse selects requests:
  steps:
    - {call: refuse, region: us-east-1, code: AccessDeniedException, operation: CreateKey, first: 1}
    - {kms: list_keys}
    - {kms: create_key, fails: AccessDeniedException}
    - {kms: create_key}
    - {call: refuse, region: us-east-1, code: ThrottlingException}
    - {kms: list_keys, fails: ThrottlingException}
    - {kms: create_key, fails: ThrottlingException}

a request whose response is lost takes effect:
  steps:
    - {call: lose_answers, region: us-east-1, operation: CreateKey, first: 1}
    - {kms: list_keys}
    - {kms: create_key, fails: DependencyTimeoutException}
    - {kms: create_key}
    - {kms: list_keys, returns: {Keys: [{}, {}]}}
    - {call: lose_answers, region: us-east-1}
    - {kms: list_keys, fails: DependencyTimeoutException}

a stale region hides a new key until all faults end:
  steps:
    - {call: stale, region: us-east-1, ms: 60_000, as: stale}
    - {kms: create_key}
    - {kms: list_keys, returns: {Keys: []}}
    - {call: heal}
    - {kms: list_keys, returns: {Keys: [{}]}}
    - {call: heal_fault, name: $stale}

any fault can be given as JSON:
  steps:
    - {call: fault, body: {id: 'slow #1', calls: {region: eu-west-1}, delay: {by_ms: 5}}, as: slow}
    - {call: request, method: GET, path: /chaos/faults, returns: {faults: [{id: $slow}]}}
    - {call: heal_fault, name: $slow}
    - {call: request, method: GET, path: /chaos/faults, returns: {faults: []}}

a profile sets the lag:
  steps:
    - {call: set_profile, name: aws-typical}
    - {call: request, method: GET, path: /chaos/faults, returns: {faults: {including: [{id: aws-typical-0}]}}}

an error names its cause:
  steps:
    - {call: cut, regions: [us-east-1, mars-1], fails: mars-1}
    - {call: now, region: mars-1, fails: mars-1}
    - {call: advance_clock, ms: 500, fails: whole seconds}
    - {call: set_profile, name: 'no such?', fails: 'no such\?'}
    - {call: request, method: POST, path: /clock/advance, body: {seconds: 1, region: mars-1}, fails: mars-1}
