import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtemp, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { promisify } from "node:util";

import { Cluster } from "../../../../clients/javascript/index.js";
import { keyAt, learn, nothing } from "../cluster_state.js";
import { actions } from "../live/actions.js";
import { cluster } from "../live/cluster.js";
import { follow } from "../live/events.js";
import { performing } from "../live/performing.js";
import { scenarioText } from "../live/scenario_text.js";

const [US, EU] = ["us-east-1", "eu-west-1"];
const known = nothing();
const waiting = new Set();
const isOver = new AbortController();
let running;
let page;
let perform;

before(async () => {
  running = await Cluster.start({ regions: [US, EU] });
  page = cluster({ endpoint: running.endpoint });
  perform = performing(page, until, () => {});
  const take = (events) => {
    for (const { data } of events) learn(known, data);
    for (const it of waiting) if (it.holds(known)) it.resolve(waiting.delete(it));
  };
  const open = (signal, last) => page.open("/events", signal, last);
  follow(open, take, () => {}, isOver.signal);
});
after(async () => {
  isOver.abort();
  await running.stop();
});

function until(holds) {
  if (holds(known)) return Promise.resolve();
  return new Promise((resolve) => waiting.add({ holds, resolve }));
}

/** Does what a button with these words does, once it can be pressed. */
async function press(key, words) {
  const find = () => {
    const life = known.keys.get(key);
    const spans = keyAt(life, known.toMs);
    const all = actions(known, life, [spans[0], spans[1]], perform.isMade);
    return all.flatMap((row) => row.choices).find((it) => it.words === words && !it.why);
  };
  await until(find);
  await perform.run(find().calls);
}

test("what is done by hand with a link cut is played again as it was", async () => {
  const inRegion = (region) => ({ type: "ImportKeyMaterial", region, isNew: region === US });
  const key = await perform.run([
    { type: "CreateKey", region: US, external: true, isMultiRegion: true },
    inRegion(US),
    { type: "CreateAlias", region: US, alias: "alias/orders" },
    { type: "ReplicateKey", region: US, to: EU },
    inRegion(EU),
  ]);
  await until(() => known.keys.get(key)?.spans[1]?.at(-1).state === "Enabled");
  const fromMs = known.toMs;

  await press(key, `Disable it in ${EU}`);
  const link = { from: US, to: EU, both_directions: true };
  await page.administer("POST", "/chaos/faults", { id: "apart", link, cut: {} });
  await until(() => known.faults.length === 1);
  const imported = press(key, "Import new material everywhere");
  await until(() => known.keys.get(key).materials.length === 2);
  await page.administer("DELETE", "/chaos/faults/apart");
  await imported;
  await press(key, "Rotate to M2");
  await until(() => known.changes.some((it) => it.type === "encrypts"));
  // This one is still there when the recording ends.
  await page.administer("POST", "/chaos/faults", { region: EU, cut: {} });
  await until(() => known.faults.length === 2);

  const text = scenarioText(known, fromMs, known.toMs);
  const steps = text
    .split("\n")
    .map((line) => /call: {(\w+)|(fault):/.exec(line)?.slice(1).join(""));
  assert.equal(steps.filter(Boolean).join(" "), "disable fault import import rotate fault");
  assert.match(text, /name: orders, origin: external, region: us-east-1, replicas: \[eu-west-1\]/);
  const file = join(await mkdtemp(join(tmpdir(), "recorded-")), "recorded.yaml");
  await writeFile(file, text);
  const program = process.env.MERIDIAN_BIN ?? "meridian";
  const played = await promisify(execFile)(program, ["scenario", "run", file, "--simulate"]);
  assert.match(played.stdout, /everything was as expected/);
});
