// Types take up lines that the compiled file does not have.
import { GenerateRandomCommand, KMSClient } from "@aws-sdk/client-kms";

interface Request {
  NumberOfBytes: number;
}

type Result = Promise<{
  Plaintext?: Uint8Array;
}>;

export function random(request: Request): Result {
  return new KMSClient({ region: "us-east-1" }).send(new GenerateRandomCommand(request));
}
