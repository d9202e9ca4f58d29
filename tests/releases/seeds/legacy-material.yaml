# Key material that releases up to 0.3.0 imported, although AWS rejects it.
version: 4
keys:
  - name: china
    region: cn-north-1
    replicas: [cn-northwest-1]
    origin: EXTERNAL
    aliases: [alias/china]
    materials:
      - bytes: AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=
  - name: numbered
    region: cn-north-1
    origin: EXTERNAL
    aliases: [alias/numbered]
    materials: [1]
  - name: explicit-curve
    region: cn-north-1
    origin: EXTERNAL
    spec: ECC_NIST_P256
    usage: SIGN_VERIFY
    aliases: [alias/explicit-curve]
    materials:
      - bytes: |
          MIIBeQIBADCCAQMGByqGSM49AgEwgfcCAQEwLAYHKoZIzj0BAQIhAP////8AAAABAAAAAAAAAAAA
          AAAA////////////////MFsEIP////8AAAABAAAAAAAAAAAAAAAA///////////////8BCBaxjXY
          qjqT57PrvVV2mIa8ZR0GsMxTsPY7zjw+J9JgSwMVAMSdNgiG5wSTamZ44ROdJreBn36QBEEEaxfR
          8uEsQkf4vOblY6RA8ncDfYEt6zOg9KE5RdiYwpZP40Li/hp/m47n60p8D54WK84zV2sxXs7LtkBo
          N79R9QIhAP////8AAAAA//////////+85vqtpxeehPO5ysL8YyVRAgEBBG0wawIBAQQg6WVA2Zp/
          ZKFoOPZLvcowlGvw1OG7JrP4JukO8OiMudihRANCAASUwCYVfcPWHkPu2ly303ReJtKEsVMYhv/T
          eItVyirDlJuMj91WoHKqij7BEchnewT7wlbwuW/4TKn5L9FEmXWx
