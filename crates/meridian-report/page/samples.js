// The events do not hold the data of calls. To repeat a call that was refused, almost any data
// will do. The rest is in capitals, for the reader to fill in.

const DATA = "aGVsbG8=";

/** An algorithm that a key can sign with, by the beginning of its spec. */
const SIGNING = {
  RSA: "RSASSA_PSS_SHA_256",
  ECC_NIST_P384: "ECDSA_SHA_384",
  ECC_NIST_P521: "ECDSA_SHA_512",
  ECC_NIST_EDWARDS: "ED25519_SHA_512",
  ML_DSA: "ML_DSA_SHAKE_256",
};

function signing(spec) {
  const kind = Object.keys(SIGNING).find((it) => spec.startsWith(it));
  return { Message: DATA, SigningAlgorithm: SIGNING[kind] ?? "ECDSA_SHA_256" };
}

function mac(spec) {
  const bits = /^HMAC_(\d+)/.exec(spec)?.[1] ?? 256;
  return { Message: DATA, MacAlgorithm: `HMAC_SHA_${bits}` };
}

const SAMPLES = {
  CreateGrant: () => ({
    GranteePrincipal: "arn:aws:iam::111122223333:root",
    Operations: ["DescribeKey"],
  }),
  DeriveSharedSecret: () => ({ KeyAgreementAlgorithm: "ECDH", PublicKey: "PUBLIC_KEY" }),
  Encrypt: () => ({ Plaintext: DATA }),
  GenerateDataKey: () => ({ KeySpec: "AES_256" }),
  GenerateDataKeyPair: () => ({ KeyPairSpec: "ECC_NIST_P256" }),
  GenerateMac: mac,
  GetParametersForImport: () => ({
    WrappingAlgorithm: "RSAES_OAEP_SHA_256",
    WrappingKeySpec: "RSA_2048",
  }),
  PutKeyPolicy: () => ({ Policy: "POLICY" }),
  ReEncrypt: () => ({ CiphertextBlob: "CIPHERTEXT" }),
  RetireGrant: () => ({ GrantId: "GRANT" }),
  RevokeGrant: () => ({ GrantId: "GRANT" }),
  Sign: signing,
  TagResource: () => ({ Tags: [{ TagKey: "NAME", TagValue: "VALUE" }] }),
  UntagResource: () => ({ TagKeys: ["NAME"] }),
  UpdateAlias: () => ({ AliasName: "alias/NAME" }),
  UpdateKeyDescription: () => ({ Description: "DESCRIPTION" }),
  Verify: (spec) => ({ ...signing(spec), Signature: DATA }),
  VerifyMac: (spec) => ({ ...mac(spec), Mac: DATA }),
};

/** What an operation needs beside this key, if anything. */
export function sample(operation, life) {
  const spec = life?.spans.find(Boolean)[0].snapshot.spec ?? "";
  return SAMPLES[operation.replace("WithoutPlaintext", "")]?.(spec);
}
