// The events do not hold the data of calls. To repeat a call that was refused, any data will do.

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
  Encrypt: () => ({ Plaintext: DATA }),
  GenerateDataKey: () => ({ KeySpec: "AES_256" }),
  GenerateDataKeyPair: () => ({ KeyPairSpec: "ECC_NIST_P256" }),
  GenerateMac: mac,
  GetParametersForImport: () => ({
    WrappingAlgorithm: "RSAES_OAEP_SHA_256",
    WrappingKeySpec: "RSA_2048",
  }),
  Sign: signing,
  Verify: (spec) => ({ ...signing(spec), Signature: DATA }),
  VerifyMac: (spec) => ({ ...mac(spec), Mac: DATA }),
};

/** What an operation needs beside this key, if it works on data. */
export function sample(operation, life) {
  const spec = life?.spans.find(Boolean)[0].snapshot.spec ?? "";
  return SAMPLES[operation.replace("WithoutPlaintext", "")]?.(spec);
}
