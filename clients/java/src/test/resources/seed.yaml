version: 1
keys:
  - id: 1234abcd-12ab-34cd-56ef-1234567890ab
    account: "000000000000"
    region: us-east-1
    aliases: [alias/seeded]
    materials: [{bytes: AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=}]
