/** The cluster does not start, or refuses a request. */
export class MeridianError extends Error {}

/** Something that is wrong until `heal`, or until the block of an `await using` ends. */
export interface Fault extends AsyncDisposable {
  readonly id: string
  heal(): Promise<unknown>
}

export interface Some {
  /** Only calls of this operation, such as `CreateKey`. */
  operation?: string
  /** Only the first so many. */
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

/** Several regions that speak the AWS KMS API. */
export class Cluster implements AsyncDisposable {
  readonly endpoint: string
  readonly regions: readonly string[]

  /**
   * Starts a cluster, and points `process.env` at it until `stop`. Under `meridian test` and
   * `meridian hunt` it is a clean cluster of that run. Otherwise `MERIDIAN_ENDPOINT` can name one
   * that is already running.
   */
  static start(options?: Options): Promise<Cluster>
  /** As `start`, but `stop` keeps the process, and the next call resets it instead of starting one. */
  static forTest(options?: Options): Promise<Cluster>
  /** Restores the environment, and ends the cluster if it was started here. */
  stop(): Promise<void>
  [Symbol.asyncDispose](): Promise<void>

  /** For `new KMSClient(…)`. */
  config(region?: string): {
    region: string
    endpoint: string
    credentials: { accessKeyId: string; secretAccessKey: string }
  }

  /** Returns the cluster to its seed: keys, principals, faults and clock. */
  reset(): Promise<void>
  /** The time in a region, by default the first. */
  now(region?: string): Promise<Date>
  /** Moves the time forward by whole seconds, in all regions or in one. */
  advanceClock(ms: number, region?: string): Promise<void>
  /**
   * Creates a multi-Region key, imports 32 bytes in each region, and returns its ID once it is
   * enabled in all. The first region is the primary. By default the key is in all regions, and its
   * material is random.
   */
  createImportedKey(key?: { regions?: readonly string[]; alias?: string; material?: Uint8Array }): Promise<string>
  /** Waits until every region has every change, by default for at most 30 seconds. */
  waitUntilRegionsAgree(timeoutMs?: number): Promise<void>

  /** Nothing passes between two regions. Clients reach both. */
  cut(one: string, other: string): Promise<Fault>
  /** A region is down. It starts again from its disks. */
  crash(region: string): Promise<Fault>
  /** Calls are refused, with `ThrottlingException` unless you name another code. */
  refuse(region: string, some?: Some & { code?: string }): Promise<Fault>
  /** Calls are carried out, and their answers are lost. */
  loseAnswers(region: string, some?: Some): Promise<Fault>
  /** Reads are answered from an older view, but never from one before now. */
  stale(region: string, byMs: number): Promise<Fault>
  /** Any fault, as `POST /chaos/faults` takes it. */
  fault(fault: object): Promise<Fault>
  /** Does the work while the fault is active. */
  during<T>(fault: Promise<Fault>, work: () => T | Promise<T>): Promise<T>

  /** How far the regions lag. */
  setProfile(name: 'instant' | 'aws-typical' | 'aws-worst' | 'adversarial'): Promise<unknown>
  /** Ends all faults. */
  heal(): Promise<unknown>
}
