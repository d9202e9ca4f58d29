// The types that the views of the console share. This file has no code.

/**
 * The cluster's API, from cluster.js.
 * @typedef {object} Api
 * @property {boolean} isSignedIn
 * @property {(region: string, operation: string, input?: object, account?: string) => Promise<any>} kms
 * @property {(method: string, path: string, body?: object) => Promise<any>} administer
 * @property {(path: string, signal?: AbortSignal) => Promise<Response>} open
 *
 * @typedef {Error & { status?: number, code?: string, requestId?: string, isDefinite?: boolean, isStale?: boolean }} CallError
 */

/**
 * The part of the URL that selects and filters a view, from look.js.
 * @typedef {{ view?: string, key?: string, filter?: string, region?: string, result?: string }} Place
 * @typedef {Place & { set: (news: Place, how?: { goesOn?: boolean }) => void }} Look
 */

/**
 * The state that cluster_state.js folds from the events. A key is named `ACCOUNT/KEY_ID`.
 * @typedef {{ aliases?: string[], spec: string, external: boolean }} Snapshot
 * @typedef {{ to_ms: number, state: string, primary: boolean, snapshot: Snapshot }} Span
 * @typedef {{ level: string, sentences: string[] }} KeyStatus
 * @typedef {{ key: string, changes: number, spans: Span[][], statuses: KeyStatus[] }} KeyLife
 * @typedef {object} Cluster
 * @property {string[]} regions
 * @property {Map<string, KeyLife>} keys
 * @property {number} keysLeftOut Keys that the events omit, counted once for each region.
 * @property {number} learned The number of events so far.
 */

/**
 * A record of GET /requests.
 * @typedef {object} RequestRecord
 * @property {string} id
 * @property {number} time_ms
 * @property {string} [region]
 * @property {string} [caller]
 * @property {string} [user_agent]
 * @property {string} [client]
 * @property {boolean} [lookup] A read by the console, the `meridian` command or a fixture.
 * @property {string} [operation]
 * @property {string} [key_id]
 * @property {string} [key_arn]
 * @property {Record<string, string>} [encryption_context]
 * @property {Record<string, string>} [destination_encryption_context] Of ReEncrypt.
 * @property {string} result
 * @property {string} [message]
 * @property {number} latency_ms
 * @property {{ kind: string, text: string }} [reason]
 * @property {{ text: string }} [explanation]
 */

/**
 * @typedef {object} View
 * @property {HTMLElement} element
 * @property {(cluster: Cluster) => void} [draw] Called repeatedly while the view is shown.
 * @property {() => void} [leave]
 * @property {() => void} [find] What the `/` key does.
 */

export {};
