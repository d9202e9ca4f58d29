// Retries the requests that create, replicate, import and rotate, without doing anything twice.

/** @import { Api, CallError } from "#page/live/types.js" */
/** @typedef {(operation: string, input: object) => Promise<any>} Call */

const TIMEOUT_MS = 120_000;
const FIRST_DELAY_MS = 100;
const MAX_DELAY_MS = 2000;
/** Reads are eventually consistent, so only this many in a row show that something is missing. */
const STALE_READS = 20;
const STALE_DELAY_MS = 250;
const STALE_ERRORS = ["NotFoundException", "KMSInvalidStateException"];
const READS = ["DescribeKey", "GetKeyRotationStatus", "GetParametersForImport"];

/**
 * What to do about a write that may have taken effect although it failed. `check` runs before a
 * retry. `resolve` runs if a retry fails with the `conflict`. Both return a response if it did.
 * @typedef {object} Recovery
 * @property {(call: Call, input: any, hasRotated?: () => boolean) => Promise<unknown>} [check]
 * @property {string} [conflict]
 * @property {(call: Call, input: any) => Promise<unknown>} [resolve]
 */

/** @type {Record<string, Recovery | undefined>} */
const WRITES = {
  CreateKey: {
    conflict: "AlreadyExistsException",
    resolve: (call, { Tags }) => call("DescribeKey", { KeyId: Tags[0].TagValue }),
  },
  ReplicateKey: { conflict: "AlreadyExistsException", resolve: async () => ({}) },
  CreateAlias: {
    conflict: "AlreadyExistsException",
    async resolve(call, { AliasName, TargetKeyId }) {
      const { KeyMetadata } = await call("DescribeKey", { KeyId: AliasName });
      return KeyMetadata.KeyId === TargetKeyId && {};
    },
  },
  ImportKeyMaterial: {
    conflict: "IncorrectKeyMaterialException",
    resolve: (call, input) =>
      call("ImportKeyMaterial", { ...input, ImportType: "EXISTING_KEY_MATERIAL" }),
  },
  RotateKeyOnDemand: {
    async check(call, { KeyId }, hasRotated) {
      const status = await call("GetKeyRotationStatus", { KeyId });
      return (status.OnDemandRotationStartDate || hasRotated?.()) && {};
    },
  },
};

/** @param {number} ms */
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

/** @param {CallError} error */
const isTransient = ({ name, status, code, isStale }) =>
  name === "CallError" && (isStale || !status || status >= 500 || code === "ThrottlingException");

/**
 * The API with retries. Operations that this file does not name are sent once.
 * @param {Pick<Api, "kms">} api
 * @param {(message: string) => void} report Told of each retry.
 */
export function withRetries(api, report, timeoutMs = TIMEOUT_MS) {
  /**
   * @param {string} region
   * @param {string} operation
   * @param {object} input
   * @param {string} [account]
   * @param {() => boolean} [hasRotated] Whether the current key material has changed since the call.
   * @returns {Promise<any>}
   */
  async function kms(region, operation, input, account, hasRotated) {
    const recovery = WRITES[operation];
    const isRead = READS.includes(operation);
    const request = operation === "CreateKey" ? withKeyId(input) : input;
    /** @type {Call} */
    const call = (name, members) => kms(region, name, members, account);
    const deadline = performance.now() + timeoutMs;
    let delayMs = FIRST_DELAY_MS;
    let staleReads = 0;
    let mayBeDone = false;
    for (;;) {
      try {
        return await api.kms(region, operation, request, account);
      } catch (thrown) {
        const error = /** @type {CallError} */ (thrown);
        const code = error.code ?? "no response";
        let response;
        if (isRead && STALE_ERRORS.includes(code) && ++staleReads < STALE_READS) {
          await sleep(STALE_DELAY_MS);
        } else if ((isRead || recovery) && isTransient(error) && performance.now() < deadline) {
          report(`${operation} in ${region} got ${code}. Retrying…`);
          await sleep((delayMs * (1 + Math.random())) / 2);
          delayMs = Math.min(2 * delayMs, MAX_DELAY_MS);
          mayBeDone ||= !error.isDefinite;
          response = mayBeDone && (await recovery?.check?.(call, request, hasRotated));
        } else {
          const isConflict = mayBeDone && code === recovery?.conflict;
          response = isConflict && (await recovery?.resolve?.(call, request));
          if (!response) throw error;
        }
        if (response) return response;
      }
    }
  }
  return { kms };
}

/**
 * CreateKey has no idempotency token, so the console chooses the key ID, as `meridian key create`
 * does. The cluster does not store this tag.
 * @param {{ MultiRegion?: boolean, Tags?: object[] }} input
 */
function withKeyId(input) {
  const bytes = crypto.getRandomValues(new Uint8Array(16));
  const hex = Array.from(bytes, (it) => it.toString(16).padStart(2, "0")).join("");
  const id = input.MultiRegion ? `mrk-${hex}` : hex.replace(/(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
  return { ...input, Tags: [{ TagKey: "_meridian_key_id_", TagValue: id }, ...(input.Tags ?? [])] };
}
