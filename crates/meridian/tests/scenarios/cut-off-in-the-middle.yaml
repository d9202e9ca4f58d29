version: 1
name: cut-off-in-the-middle
about: A region is cut off while material is imported; the rotation waits for it, and then goes on.
topology:
  regions: [us-east-1, eu-west-1]
keys:
  - name: orders
    origin: external
    region: us-east-1
    replicas: [eu-west-1]
    materials: [1]
timeline:
  - step: before
    at: 100ms
    region: us-east-1
    call: {encrypt: {key: orders, as: old}}
  - step: cut
    after: before
    fault: {link: {from: us-east-1, to: eu-west-1, both_directions: true}, cut: {}}
  - step: new
    after: cut
    delay: 100ms
    region: us-east-1
    call: {import: {key: orders, material: 2, as: new}}
  - step: too-early
    after: new
    region: us-east-1
    call: {rotate: {key: orders}}
    expect: {error: KMSInvalidStateException}
  - {step: healed, after: too-early, heal: cut}
  - step: there-too
    when: {key: orders, in: [eu-west-1], material: 2}
    region: eu-west-1
    call: {import: {key: orders, material: 2, as: existing}}
  - step: rotate
    when: {key: orders, in: [us-east-1, eu-west-1], material: 2, material_state: PENDING_ROTATION}
    region: us-east-1
    call: {rotate: {key: orders}}
  - step: rotated
    when: {key: orders, in: [us-east-1, eu-west-1], current_material: 2}
    region: eu-west-1
    call: {encrypt: {key: orders, as: fresh}}
    expect: {answer: {material: 2}}
  - step: old-opens
    after: rotated
    region: eu-west-1
    node: 2
    call: {decrypt: {ciphertext: old}}
    expect: {answer: {text: old, material: 1}}
time_limit: 40s
