// The connection to the harness. ../../clock.md has the protocol.
"use strict";

// Taken now, because tests may replace them with mocks.
const { execFileSync } = require("node:child_process");
const { readFileSync, readSync, writeSync } = require("node:fs");
const net = require("node:net");

/** @typedef {{until_ms?: number, requests?: string[], streams?: object, children?: number[]}} Wait */

/** Its calls block, so that time cannot jump while the application's code runs. */
class Connection {
  isOpen = true;
  isWaiting = false;
  #buffer = Buffer.alloc(4096);
  #partialLine = "";
  #sentId = 0;
  #receivedId = 0;

  /**
   * @param {string} directory
   * @param {(skippedMs: number) => void} onSkipped
   * @param {string} [problem] Why the clocks of this process cannot move.
   */
  constructor(directory, onSkipped, problem) {
    this.onSkipped = onSkipped;
    const callback = (/** @type {number} */ length) => {
      this.#receive(length);
      return true;
    };
    // A Unix socket connects within this call, although the event comes later.
    const onread = { buffer: this.#buffer, callback };
    this.socket = net.connect({ path: `${directory}/socket`, onread }).unref();
    this.socket.on("error", () => this.#close()).on("end", () => this.#close());
    /** @type {{fd: number, setBlocking: (isBlocking: boolean) => void}} */
    this.handle = Reflect.get(this.socket, "_handle");
    const missing = { clock: problem };
    this.#send({ state: "running", id: ++this.#sentId, pids: processAndAncestors(), missing });
  }

  reportRunning() {
    if (!this.isWaiting) return;
    this.isWaiting = false;
    this.#send({ state: "running", id: ++this.#sentId });
  }

  /** @param {number} ms */
  passIdleTime(ms) {
    this.isWaiting = false;
    this.#send({ state: "running", id: ++this.#sentId, idle_ms: ms });
  }

  /** @param {Wait} wait */
  reportWaiting(wait) {
    this.isWaiting = true;
    this.#send({ state: "waiting", ...wait });
  }

  /** @param {Record<string, unknown>} message */
  #send(message) {
    if (!this.isOpen) return;
    try {
      const { fd } = this.handle;
      this.handle.setBlocking(true);
      let rest = Buffer.from(`${JSON.stringify(message)}\n`);
      while (rest.length > 0) rest = rest.subarray(retryOnSignal(() => writeSync(fd, rest)));
      while (this.#receivedId < this.#sentId) {
        const length = retryOnSignal(() => readSync(fd, this.#buffer));
        if (length === 0) return this.#close();
        this.#receive(length);
      }
      this.handle.setBlocking(false);
    } catch {
      // Without the harness, the process goes on at the speed of real time.
      this.#close();
    }
  }

  /** @param {number} length Of the new bytes in the buffer. */
  #receive(length) {
    const lines = (this.#partialLine + this.#buffer.toString("utf8", 0, length)).split("\n");
    this.#partialLine = lines.pop() ?? "";
    for (const line of lines) {
      const message = JSON.parse(line);
      this.#receivedId = message.id ?? this.#receivedId;
      this.onSkipped(message.skipped_ms);
    }
  }

  #close() {
    this.isOpen = false;
    this.socket.destroy();
  }
}

/**
 * @param {() => number} systemCall
 * @returns {number}
 */
function retryOnSignal(systemCall) {
  for (;;) {
    try {
      return systemCall();
    } catch (error) {
      if (Object(error).code !== "EINTR") throw error;
    }
  }
}

/** @returns {number[]} */
function processAndAncestors() {
  const pids = [process.pid];
  try {
    for (let pid = process.ppid; pid > 1; pid = parentOf(pid)) pids.push(pid);
  } catch {
    // An ancestor that is left out really waits for this process.
  }
  return pids;
}

/**
 * @param {number} pid
 * @returns {number}
 */
function parentOf(pid) {
  if (process.platform !== "linux") {
    return Number(execFileSync("/bin/ps", ["-o", "ppid=", "-p", `${pid}`], { encoding: "utf8" }));
  }
  return Number(/^PPid:\s*(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]);
}

module.exports = { Connection };
