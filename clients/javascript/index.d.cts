/** The cluster failed to start, or a request to it failed. */
export class MeridianError extends Error {}

/** An active fault. It ends when you call `heal`, or with the block of an `await using`. */
export interface Fault extends AsyncDisposable {
  readonly id: string
  heal(): Promise<unknown>
}

export interface Some {
  /** Affect only this operation, such as `CreateKey`. */
  operation?: string
  /** Affect only the first N requests. */
  first?: number
}

export interface Options {
  /** By default `us-east-1`, `eu-west-1` and `ap-southeast-2`. */
  regions?: readonly string[]
  /** The keys and principals that the cluster starts with, and returns to at a reset. */
  seedFile?: string | URL
  /** Use a cluster that is already running. */
  endpoint?: string
  /** Keep your own AWS credentials and configuration; only KMS calls go to the cluster. */
  realAws?: boolean
}

/** A multi-region test cluster with the AWS KMS API. */
export class Cluster implements AsyncDisposable {
  readonly endpoint: string
  /** The cluster endpoint as `host:port`, for a gRPC channel. */
  readonly grpcTarget: string
  readonly regions: readonly string[]

  /**
   * Starts a cluster, and points `process.env` at it until `stop`. Under `meridian test` and
   * `meridian hunt` it is a clean cluster of that run. Otherwise `MERIDIAN_ENDPOINT` can name one
   * that is already running.
   */
  static start(options?: Options): Promise<Cluster>
  /** As `start`, but `stop` keeps the process, and the next call resets it instead of starting one. */
  static forTest(options?: Options): Promise<Cluster>
  /** Restores the environment, and stops the cluster if this object started it. */
  stop(): Promise<void>
  [Symbol.asyncDispose](): Promise<void>

  /** For `new KMSClient(…)`. */
  config(region?: string): {
    region: string
    endpoint: string
    credentials: { accessKeyId: string; secretAccessKey: string }
  }

  /** Restores the initial state: keys, principals, faults and clock. */
  reset(): Promise<void>
  /** The time in a region, by default the first. */
  now(region?: string): Promise<Date>
  /**
   * Lets time pass for keys, replication, faults and quotas, rounded up to a millisecond.
   * Resolves when all that falls due has happened.
   */
  skipTime(ms: number): Promise<void>
  /** Advances the clock by whole seconds, in all regions or in one. */
  advanceClock(ms: number, region?: string): Promise<void>
  /**
   * Creates a multi-Region key, imports material in each region, and returns its ID once it is
   * enabled in all. The first region is the primary. By default the key is in all regions, and its
   * material is 32 random bytes, or 16 in China.
   * Rejects with the cause after `timeoutMs`, by default 20 minutes.
   */
  createImportedKey(key?: {
    regions?: readonly string[]
    alias?: string
    material?: Uint8Array
    timeoutMs?: number
  }): Promise<string>
  /** Waits until all regions are in sync, by default for at most 30 seconds. */
  waitUntilRegionsAgree(timeoutMs?: number): Promise<void>

  /** Partitions the network between two regions or nodes. Clients can still reach both. */
  cut(one: string, other: string): Promise<Fault>
  /** Crashes a region, or the node `REGION/ID` or `REGION/leader`. It restarts from its disks when the fault ends. */
  crash(region: string): Promise<Fault>
  /** Fails requests with an error code, by default `ThrottlingException`. */
  refuse(region: string, some?: Some & { code?: string }): Promise<Fault>
  /** Drops responses. The requests still take effect. */
  loseAnswers(region: string, some?: Some): Promise<Fault>
  /** Makes reads in a region or at a node lag by `byMs`, but never to before the fault started. */
  stale(region: string, byMs: number): Promise<Fault>
  /** Injects any fault, in the JSON format of `POST /chaos/faults`. */
  fault(fault: object): Promise<Fault>
  /** Runs `work` while the fault is active, then ends the fault. */
  during<T>(fault: Promise<Fault>, work: () => T | Promise<T>): Promise<T>

  /** Sets the replication lag. */
  setProfile(name: 'instant' | 'aws-typical' | 'aws-worst' | 'adversarial' | 'always-stale'): Promise<unknown>
  /** Ends all faults. */
  heal(): Promise<unknown>
  /** Calls one of the cluster's own HTTP routes, and returns the JSON response. */
  request(method: string, path: string, document?: unknown): Promise<unknown>
}
