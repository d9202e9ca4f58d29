// Waits that are not for KMS, each beside a timer that is. No time may be skipped.
import assert from "node:assert";
import { execFile, execFileSync, spawn } from "node:child_process";
import crypto from "node:crypto";
import dgram from "node:dgram";
import dns from "node:dns/promises";
import { once } from "node:events";
import fs from "node:fs";
import net from "node:net";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { Worker } from "node:worker_threads";
import zlib from "node:zlib";
import app from "./app.cjs";

const slowServer = new URL(process.env.SLOW_SERVER);
const WAITS = {
  "a socket": () => {
    const socket = net.connect(slowServer.port, slowServer.hostname).resume();
    socket.write("GET / HTTP/1.0\r\n\r\n");
    return once(socket, "close");
  },
  "a response": async () => (await fetch(slowServer)).text(),
  "a sleep after a response": () => WAITS["a response"]().then(() => sleep(50)),
  "a sleep after a file": () => fs.promises.readFile("app.cjs").then(() => sleep(50)),
  "a sleep after a synchronous file": () => fs.existsSync("ready") || sleep(50),
  "a file watcher": async () => {
    const watcher = fs.watch(".");
    await sleep(50);
    watcher.close();
  },
  "a client of its server": async () => {
    const server = net.createServer().listen(0, "127.0.0.1");
    await sleep(50);
    server.close();
  },
  "a child without the plugin": () => promisify(execFile)("sleep", ["0.1"]),
  "a sleep after a synchronous child": () => execFileSync("sleep", ["0.1"]) && sleep(50),
  "a synchronous child with a timeout": () =>
    execFileSync("node", ["child.cjs", 50], { timeout: 100_000 }),
  "a child's output": () => once(spawn("node", ["child.cjs", 50]).stdout.on("data", String), "end"),
  "a child that exits": () => promisify(execFile)(process.execPath, ["--eval", "0"]),
  "a worker thread": () => once(new Worker("setTimeout(() => {}, 50)", { eval: true }), "exit"),
  "key derivation": () => promisify(crypto.pbkdf2)("a", "b", 100_000, 32, "sha256"),
  "Web Crypto": () => crypto.subtle.digest("SHA-512", Buffer.alloc(20_000_000)),
  "a DNS query": async () => {
    // Without a reference, the name server does not count as work itself.
    const server = dgram.createSocket("udp4").bind(0, "127.0.0.1");
    await once(server, "listening");
    const resolver = new dns.Resolver({ timeout: 100, tries: 1 });
    resolver.setServers([`127.0.0.1:${server.unref().address().port}`]);
    await assert.rejects(resolver.resolve4("a.test"), { code: "ETIMEOUT" });
    server.close();
  },
  compression: () => promisify(zlib.gzip)(Buffer.alloc(10_000_000)),
};

test("a sleep before any request", () => sleep(50));

for (const [name, wait] of Object.entries(WAITS)) {
  test(name, async () => {
    await app.currentMaterial();
    const timeout = setTimeout(() => assert.fail("time has jumped"), 600_000);
    await wait();
    clearTimeout(timeout);
  });
}
