version: 1
authorization: enforced
accounts:
  - id: "111122223333"
    root:
      access_keys: [{id: AKIAROOT, secret: root-secret}]
