import { random } from "./typed";

declare const test: (
  name: string,
  body: () => Promise<void>,
) => void;

test("is typed", async () => {
  await random({ NumberOfBytes: 1 });
});
