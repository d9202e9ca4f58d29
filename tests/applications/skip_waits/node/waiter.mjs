// Waits for a rotation with the SDK's waiter, for up to LIMIT_S.
import { WaiterState, checkExceptions, createWaiter } from "@smithy/core/client";
import app from "./app.cjs";

const isRotated = await app.startRotation();
const maxWaitTime = Number(process.env.LIMIT_S);
const options = { client: app.kms, minDelay: 1, maxDelay: 4, maxWaitTime };
const poll = async () => ({ state: (await isRotated()) ? WaiterState.SUCCESS : WaiterState.RETRY });
checkExceptions(await createWaiter(options, {}, poll));
