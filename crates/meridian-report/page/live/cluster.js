// The cluster that serves this page, called as any client calls it.

import { authorization, signed } from "#page/live/signing.js";

/** A call that was refused or got no answer. */
export class CallError extends Error {
  name = "CallError";

  /** Without an answer there is no status. An error that is definite has changed nothing. */
  constructor(message, { status, code, isDefinite = false, isStale = false, requestId, cause } = {}) {
    super(message, { cause });
    Object.assign(this, { status, code, isDefinite, isStale, requestId });
  }
}

/** The calls of one user, or without credentials of nobody, which most clusters take. */
export function cluster({ credentials, endpoint = location.origin, fetch = globalThis.fetch }) {
  async function send(request, signal) {
    const url = endpoint + request.path;
    const { method, body } = request;
    // The request log marks these, so that the Requests view can hide the page's own reads.
    const own = { ...request.headers, "x-meridian-client": "console" };
    const headers = credentials
      ? await signed(credentials, { ...request, url, headers: own })
      : { ...own, authorization: unproven(request) };
    const answer = await heard(fetch(url, { method, headers, body, signal, cache: "no-store" }));
    if (answer.ok) return answer;
    throw refusal(answer, await heard(answer.text()));
  }

  async function said(request) {
    const answer = await send(request);
    const text = await heard(answer.text());
    return text ? JSON.parse(text) : {};
  }

  return {
    isSignedIn: Boolean(credentials),
    /**
     * Calls an operation of AWS KMS in a region. Bytes are base64, and times are in seconds. Who has
     * not signed in can call as any account.
     */
    kms(region, operation, input = {}, account) {
      const headers = {
        "content-type": "application/x-amz-json-1.1",
        "x-amz-target": `TrentService.${operation}`,
      };
      const body = JSON.stringify(input);
      return said({ method: "POST", path: "/", region, account, headers, body });
    },

    /** Asks for one of the pages about the cluster itself, such as `DELETE /chaos/faults`. */
    administer(method, path, document) {
      return said({ method, path, region: ANY_REGION, body: JSON.stringify(document) });
    },

    /** Begins to read a stream after the event with this ID, or from where it begins. */
    open(path, signal, lastId) {
      const headers = lastId ? { "last-event-id": lastId } : {};
      return send({ method: "GET", path, region: ANY_REGION, headers }, signal);
    },
  };
}

/** What is asked of the whole cluster may be signed for any region. */
const ANY_REGION = "us-east-1";

/** Names a region where nobody has to prove who they are. It needs no cryptography. */
function unproven({ region, account = "test" }) {
  return authorization(`${account}/20000101/${region}/kms/aws4_request`, "host", "none");
}

/** What comes of a promise about the network. */
async function heard(promise) {
  try {
    return await promise;
  } catch (cause) {
    if (cause.name === "AbortError") throw cause;
    throw new CallError("No response from the cluster. The request may or may not have taken effect.", { cause });
  }
}

function refusal({ status, headers }, text) {
  const { __type: code, message, error } = parsed(text);
  const definite = headers.get("x-meridian-definite");
  const isDefinite = definite ? definite === "true" : status < 500;
  const requestId = headers.get("x-amzn-requestid");
  const isStale = headers.has("x-meridian-stale");
  const details = { status, code, isDefinite, isStale, requestId };
  return new CallError(message ?? error ?? code ?? text, details);
}

function parsed(text) {
  try {
    return JSON.parse(text) ?? {};
  } catch {
    return {};
  }
}
