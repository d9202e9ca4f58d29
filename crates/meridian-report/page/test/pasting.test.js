// What the page copies does the same when somebody pastes it.

import assert from "node:assert/strict";
import { exec } from "node:child_process";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { after, test } from "node:test";
import { promisify } from "node:util";

import { faultsAt } from "../cluster_state.js";
import { copies } from "../copying.js";
import { profile } from "../profiles.js";
import { happenings } from "../happenings.js";
import { scenarioText } from "../live/scenario_text.js";
import { followed } from "./followed.js";

const [US, EU] = ["us-east-1", "eu-west-1"];
const { endpoint, known, page, until } = await followed([US, EU]);
const cwd = await mkdtemp(join(tmpdir(), "pasted-"));
after(() => rm(cwd, { recursive: true }));
const env = {
  PATH: `${dirname(process.env.MERIDIAN_BIN)}:${process.env.PATH}`,
  AWS_ACCESS_KEY_ID: "test",
  AWS_SECRET_ACCESS_KEY: "test",
  AWS_EC2_METADATA_DISABLED: "true",
};
const shell = (text) => promisify(exec)(`set -e\n${text}`, { cwd, env });
const copied = (it, way) => new Map(copies(known, it, endpoint)).get(way);

function writeSteps(happened) {
  const steps = happened.map((it) => `  ${copied(it, "scenario step")}\n`).join("");
  return writeFile(join(cwd, "steps.yaml"), `version: 1\nname: steps\ntimeline:\n${steps}`);
}

/** Pastes a call of each kind, and waits until the page tells of it. Gives the key. */
async function pasteLife(way) {
  let key;
  async function paste(type, region, more, then = type) {
    const before = known.changes.length;
    await shell(copied({ type, region, key, ...more }, way));
    const told = (type) => known.changes.slice(before).find((it) => it.type === type);
    await until(() => told(type) && told(then));
    assert.deepEqual(told(type), { ...told(type), region, ...more });
    return told(type);
  }
  const isEverywhere = (holds) =>
    until(() => known.keys.get(key).spans.every((it) => holds(it.at(-1))));
  async function importBoth(between) {
    const { material } = await paste("ImportKeyMaterial", US, { isNew: true });
    await between?.();
    await isEverywhere(({ snapshot }) => snapshot.materials.some((it) => it.id === material));
    await paste("ImportKeyMaterial", EU, { material }, between ? undefined : "MaterialReady");
    return material;
  }
  ({ key } = await paste("CreateKey", US, { external: true, isMultiRegion: true }));
  const material = await importBoth(() => paste("ReplicateKey", US, { to: EU }, "ReplicaCreated"));
  const second = await importBoth();
  await paste("RotateKeyOnDemand", US);
  await isEverywhere((it) => it.current === second && !it.rotating_to);
  await paste("UpdatePrimaryRegion", US, { to: EU }, "BecamePrimary");
  await isEverywhere((it) => it.state === "Enabled");
  for (const type of ["CreateAlias", "DeleteAlias"]) await paste(type, EU, { alias: "alias/a" });
  for (const type of ["DisableKey", "ScheduleKeyDeletion", "CancelKeyDeletion", "EnableKey"]) {
    await paste(type, US, type === "ScheduleKeyDeletion" && { days: 12 });
  }
  await paste("DeleteImportedKeyMaterial", US, { material });
  return key;
}

test("as meridian commands, and what has happened then as a scenario", async () => {
  const key = await pasteLife("meridian");
  await writeSteps(known.changes.filter((it) => it.key === key));
  await shell("meridian scenario check steps.yaml");
  await writeFile(join(cwd, "recorded.yaml"), scenarioText(known, known.fromMs, known.toMs));
  await shell("cat recorded.yaml; meridian scenario run recorded.yaml --simulate");
});

test("as aws commands", () => pasteLife("aws"));

for (const [KeySpec, KeyUsage, ...operations] of [
  ["ECC_NIST_P384", "SIGN_VERIFY", "Sign", "Verify"],
  ["HMAC_512", "GENERATE_VERIFY_MAC", "GenerateMac", "VerifyMac"],
  ["SYMMETRIC_DEFAULT", "ENCRYPT_DECRYPT", "GenerateDataKeyPairWithoutPlaintext", "CreateGrant"],
]) {
  test(`a refused ${operations[0]} of another account is refused again`, async () => {
    const account = "444455556666";
    const call = (operation, input) => page.kms(US, operation, input, account);
    const { KeyId } = (await call("CreateKey", { KeySpec, KeyUsage })).KeyMetadata;
    const key = `${account}/${KeyId}`;
    const told = () =>
      happenings(known, Infinity, { before: 20, after: 0 }).filter((it) => it.key === key);
    await until(() => told().length === 1);
    await call("DisableKey", { KeyId });
    await until(() => told().length === 2);
    for (const operation of operations) {
      const refused = { type: "refused", region: US, key, operation, code: "DisabledException" };
      await assert.rejects(shell(copied(refused, "aws")), /DisabledException/);
    }
    await until(() => told().length === 2 + operations.length);
    await writeSteps(told().reverse());
    await shell("meridian scenario run steps.yaml --simulate; meridian scenario run steps.yaml");

    const { stdout } = await shell(copied(told().at(-1), "meridian"));
    const { KeyMetadata } = await call("DescribeKey", { KeyId: /created (\S+)/.exec(stdout)[1] });
    assert.deepEqual([KeyMetadata.KeySpec, KeyMetadata.KeyUsage], [KeySpec, KeyUsage]);
  });
}

test("each change of the profile is a step of a recording", async () => {
  async function set(name) {
    await page.administer("PUT", `/chaos/profile/${name}`);
    await until(() => (faultsAt(known, known.toMs).map(profile).at(-1) ?? "instant") === name);
  }
  await set("aws-typical");
  const fromMs = known.toMs;
  await set("aws-worst");
  await set("instant");
  const text = scenarioText(known, fromMs, known.toMs);
  assert.deepEqual(text.match(/(?<=profile: )[\w-]+/g), ["aws-typical", "aws-worst", "instant"]);
  await writeFile(join(cwd, "recorded.yaml"), text);
  await shell("meridian scenario run recorded.yaml");
});
