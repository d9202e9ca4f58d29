import { GenerateRandomCommand, KMSClient } from "@aws-sdk/client-kms";

const client = new KMSClient({ region: "us-east-1", maxAttempts: 4 });
const { $metadata } = await client.send(new GenerateRandomCommand({ NumberOfBytes: 1 }));
console.log(JSON.stringify($metadata));
