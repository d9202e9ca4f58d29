import { KMS } from '@aws-sdk/client-kms';

export const HOME = 'us-east-1';
export const STANDBY = 'eu-west-1';
const PATIENCE_MS = 6 * 60_000;
const NETWORK = /^(ECONN|ETIMEDOUT|EPIPE|ENOTFOUND|EAI_AGAIN|EHOSTUNREACH|ENETUNREACH)/;
const clients = new Map();

/** The client for a Region. Retries are left to retry(). */
export function kms(region = HOME) {
  if (!clients.has(region)) {
    const requestHandler = { connectionTimeout: 5000, requestTimeout: 15_000, throwOnRequestTimeout: true };
    clients.set(region, new KMS({ region, maxAttempts: 1, requestHandler }));
  }
  return clients.get(region);
}

export const regionOf = (arn) => arn.split(':')[3];
export const inRegion = (arn, region) => arn.split(':').with(3, region).join(':');
export const isThrottled = (e) => e.name === 'ThrottlingException' || e.$metadata?.httpStatusCode === 429;
export const isTransient = (e) =>
  isThrottled(e) || e.$fault === 'server' || e.$metadata?.httpStatusCode >= 500 ||
  e.name === 'TimeoutError' || NETWORK.test(e.code ?? '');
export const isPropagating = (e) =>
  ['NotFoundException', 'KMSInvalidStateException', 'DisabledException'].includes(e.name);
export const isRetryable = (e) => isTransient(e) || isPropagating(e);

/** Calls check with backoff until it returns a truthy value; undefined if time runs out. */
export async function poll(check) {
  const deadline = Date.now() + PATIENCE_MS;
  for (let delay = 200; ; delay = Math.min(delay * 2, 15_000)) {
    const value = await check();
    if (value) return value;
    if (Date.now() >= deadline) return undefined;
    await new Promise((resolve) => setTimeout(resolve, delay * (0.5 + Math.random() / 2)));
  }
}

export async function retry(call, shouldRetry = isRetryable) {
  let lastError;
  const result = await poll(async () => {
    try {
      return { value: await call() };
    } catch (error) {
      if (!shouldRetry(error)) throw error;
      lastError = error;
    }
  });
  if (!result) throw lastError;
  return result.value;
}

export async function listAll(field, fetchPage) {
  const items = [];
  let marker;
  do {
    const page = await retry(() => fetchPage(marker));
    items.push(...page[field]);
    marker = page.Truncated ? page.NextMarker : undefined;
  } while (marker);
  return items;
}
