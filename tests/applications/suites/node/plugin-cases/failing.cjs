// An application for failing_kms.py, where the key ID says how a request fails.
const { DescribeKeyCommand, KMSClient } = require("@aws-sdk/client-kms");

function connect(requestHandler, maxAttempts = 3, retryMode = "standard") {
  const endpoint = process.env.FAILING_KMS;
  return new KMSClient({ region: "us-east-1", endpoint, maxAttempts, requestHandler, retryMode });
}

async function read(KeyId, client = connect({ socketTimeout: 0 }), options = undefined) {
  return await client.send(new DescribeKeyCommand({ KeyId }), options);
}

async function nested(depth) {
  await Promise.resolve();
  return await (depth ? nested(depth - 1) : read("refused"));
}

function crash(error) {
  return error.$response.statusCode;
}

function translate(cause) {
  throw new Error("no key", { cause });
}

module.exports = { connect, crash, nested, read, translate };
