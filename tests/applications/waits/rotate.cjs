// Rotates imported key material with grpc-js: node rotate.cjs PROTO_DIRECTORY TIMEOUT_SECONDS
const { publicEncrypt, randomBytes } = require("node:crypto");
const { setTimeout: sleep } = require("node:timers/promises");
const grpc = require("@grpc/grpc-js");
const loader = require("@grpc/proto-loader");

const [protoDirectory, timeoutSeconds] = process.argv.slice(2);
const schema = loader.loadSync("meridian/v1/kms.proto", { includeDirs: [protoDirectory], arrays: true });
const { KeyManagement, KeySets } = grpc.loadPackageDefinition(schema).meridian.v1;
const connect = (Service) => new Service(process.env.MERIDIAN_GRPC_TARGET, grpc.credentials.createInsecure());
const [kms, keySets] = [connect(KeyManagement), connect(KeySets)];
const [US, EU] = ["us-east-1", "eu-west-1"];
const NOT_YET = [grpc.status.NOT_FOUND, grpc.status.FAILED_PRECONDITION];

const metadata = (region) => grpc.Metadata.fromHttp2Headers({ "x-meridian-region": region });

async function call(region, operation, request) {
  for (let attempt = 1; ; attempt++) {
    try {
      return await new Promise((resolve, reject) => {
        kms[operation](request, metadata(region), (error, response) => (error ? reject(error) : resolve(response)));
      });
    } catch (error) {
      if (attempt === 20 || !NOT_YET.includes(error.code)) throw error;
      await sleep(500);
    }
  }
}

async function wait(region, keyId, isReady) {
  const options = { deadline: Date.now() + timeoutSeconds * 1000 };
  for (;;) {
    const stream = keySets.WatchKeySet({ keyId, waitForKey: true }, metadata(region), options);
    try {
      for await (const state of stream) if (isReady(state)) return;
    } catch (error) {
      if (error.code !== grpc.status.UNAVAILABLE) throw error;
    } finally {
      stream.on("error", () => {}).cancel();
    }
  }
}

async function importInto(region, keyId, material, importType) {
  const wrapping = { keyId, wrappingAlgorithm: "RSAES_OAEP_SHA_256", wrappingKeySpec: "RSA_2048" };
  const { publicKey, importToken } = await call(region, "GetParametersForImport", wrapping);
  const encryptedKeyMaterial = publicEncrypt({ key: publicKey, format: "der", type: "spki", oaepHash: "sha256" }, material);
  const request = { keyId, importToken, importType, encryptedKeyMaterial, expirationModel: "KEY_MATERIAL_DOES_NOT_EXPIRE" };
  return (await call(region, "ImportKeyMaterial", request)).keyMaterialId;
}

async function main() {
  const { keyId } = (await call(US, "CreateKey", { origin: "EXTERNAL", multiRegion: true })).keyMetadata;
  const [first, second] = [randomBytes(32), randomBytes(32)];
  await importInto(US, keyId, first, "NEW_KEY_MATERIAL");
  await call(US, "ReplicateKey", { keyId, replicaRegion: EU });
  await wait(EU, keyId, (it) => it.keyState !== "Creating");
  await importInto(EU, keyId, first, "EXISTING_KEY_MATERIAL");

  const id = await importInto(US, keyId, second, "NEW_KEY_MATERIAL");
  const materialState = (state) => state.materials.find((it) => it.keyMaterialId === id)?.keyMaterialState;
  await wait(EU, keyId, materialState);
  await importInto(EU, keyId, second, "EXISTING_KEY_MATERIAL");
  await wait(US, keyId, (it) => materialState(it) === "PENDING_ROTATION");
  await call(US, "RotateKeyOnDemand", { keyId });
  for (const region of [US, EU]) await wait(region, keyId, (it) => it.currentKeyMaterialId === id);
}

main();
