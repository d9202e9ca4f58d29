// What happened or can be done, as text to use elsewhere: for the aws and the meridian command, and
// as a step of a scenario.

import { shell, url } from "#page/escape.js";
import { materialLength } from "#page/material.js";
import { CALLS, daysOf, idOf, input, numberOf, step } from "#page/operations.js";
import { profileAfter } from "#page/profiles.js";
import { sample } from "#page/samples.js";
import { keyName } from "#page/words.js";
import { flow, span } from "#page/writing.js";

/** What a refusal does not say of its call is left for the reader to fill in. */
const UNSAID = { to: "REGION", alias: "alias/NAME", material: "MATERIAL" };

/** Operations that name no key. */
const KEYLESS = /^(List(Keys|Aliases|RetirableGrants)|GenerateRandom)$|CustomKeyStore/;

/** A refused call as the call it was. */
function called(it) {
  if (it.type !== "refused") return it;
  const id = KEYLESS.test(it.operation) ? undefined : (idOf(it) ?? "KEY");
  return { ...UNSAID, ...it, id, type: it.operation };
}

/**
 * Every text that there is for something, by its name. It may take several calls. `endpoint` is that
 * of the cluster.
 */
export function copies(cluster, happening, endpoint) {
  const calls = [happening].flat().map(called);
  const ways = {
    "aws": (it) => !it.fault && awsCommand(cluster, it, endpoint),
    "meridian": (it) => (it.fault ? faultCommand : keyCommand(cluster))(it, endpoint),
    "curl": (it) => it.fault && faultRequest(it, endpoint),
    "scenario step": (it) => `- ${flow(step(cluster, it))}`,
  };
  return Object.entries(ways).flatMap(([name, way]) => {
    const texts = calls.map(way);
    return texts.every(Boolean) ? [[name, texts.join("\n")]] : [];
  });
}

const DEFAULT_ENDPOINT = "http://127.0.0.1:4599";
const DEFAULT_ACCOUNT = "000000000000";

function meridian(endpoint, ...words) {
  const at = endpoint && endpoint !== DEFAULT_ENDPOINT ? ["--endpoint", endpoint] : [];
  return ["meridian", ...[...words, ...at].filter(Boolean).map(shell)].join(" ");
}

/** `--replica-region` for `ReplicaRegion`. */
const dashed = (name) => name.replaceAll(/(?<!^)[A-Z]/g, "-$&").toLowerCase();

/** The account of a key, unless it is the one of everybody who names none. */
function accountOf({ key }) {
  const account = key?.split("/")[0];
  return account === DEFAULT_ACCOUNT ? undefined : account;
}

function aws(endpoint, call, operation, given) {
  const options = Object.entries(given).flatMap(([name, value]) => {
    if (value === false || value === undefined) return [];
    const text = Array.isArray(value) ? JSON.stringify(value) : value;
    return value === true ? [`--${dashed(name)}`] : [`--${dashed(name)}`, shell(text)];
  });
  const at = endpoint ? ["--endpoint-url", shell(endpoint)] : [];
  const { region, account } = call;
  const by = account ? [`AWS_ACCESS_KEY_ID=${shell(account)} AWS_SECRET_ACCESS_KEY=test`] : [];
  const words = [dashed(operation), "--region", region].map(shell);
  return [...by, "aws kms", ...words, ...options, ...at].join(" ");
}

const bytesOf = (cluster, { key, material }) =>
  `${keyName(key ?? "KEY").slice(0, 12)}-M${numberOf(cluster.keys.get(key), material)}.bin`;

function awsCommand(cluster, it, endpoint) {
  const type = it.code || CALLS[it.type] ? it.type : "DescribeKey";
  // Where signatures are checked, only the reader's own access key will do.
  const call = { ...it, type, account: !cluster.checksSignatures && accountOf(it) };
  if (call.type === "ImportKeyMaterial") {
    return awsImport(call, shell(bytesOf(cluster, call)), endpoint);
  }
  const data = sample(call.type, cluster.keys.get(call.key));
  return aws(endpoint, call, call.type, { ...input(call), ...data });
}

/** The bytes are wrapped between two calls. */
function awsImport(it, bytes, endpoint) {
  const { isNew, expires } = it;
  const KeyId = idOf(it);
  const parameters = aws(endpoint, it, "GetParametersForImport", {
    KeyId,
    ...sample("GetParametersForImport"),
    Query: "[PublicKey,ImportToken]",
    Output: "text",
  });
  const imported = aws(endpoint, it, "ImportKeyMaterial", {
    KeyId,
    ImportType: isNew ? "NEW_KEY_MATERIAL" : "EXISTING_KEY_MATERIAL",
    ExpirationModel: expires ? "KEY_MATERIAL_EXPIRES" : "KEY_MATERIAL_DOES_NOT_EXPIRE",
    ValidTo: Boolean(expires) && new Date(expires).toISOString(),
    ImportToken: "fileb://token.bin",
    EncryptedKeyMaterial: "fileb://wrapped.bin",
  });
  return [
    ...(isNew ? [`test -e ${bytes} || openssl rand -out ${bytes} ${materialLength(it.region)}`] : []),
    `set -- $(${parameters})`,
    'echo "$1" | base64 -d > wrapping-key.der; echo "$2" | base64 -d > token.bin',
    `openssl pkeyutl -encrypt -pubin -keyform DER -inkey wrapping-key.der -in ${bytes} ` +
      "-out wrapped.bin -pkeyopt rsa_padding_mode:oaep -pkeyopt rsa_oaep_md:sha256",
    imported,
  ].join("\n");
}

/** The words after `meridian key`. Whatever else has happened to a key, `show` tells how it is. */
const COMMANDS = {
  CreateKey: ({ here, isMultiRegion, external, spec, usage }) => [
    "create",
    here,
    isMultiRegion && "--multi-region",
    external && ["--origin", "external"],
    spec && ["--spec", spec, "--usage", usage],
  ],
  CreateAlias: ({ id, here, alias }) => ["alias", id, alias, here],
  DeleteAlias: ({ id, here, alias }) => ["delete-alias", id, alias, here],
  ReplicateKey: ({ id, to }) => ["replicate", id, "--to", to],
  UpdatePrimaryRegion: ({ id, to }) => ["move", id, "--to", to],
  ImportKeyMaterial: ({ id, here, isNew, bytes, expires }) => [
    "import",
    id,
    here,
    isNew ? ["--random", "--save", bytes] : ["--material", bytes],
    expires && ["--valid-to", new Date(expires).toISOString()],
  ],
  DeleteImportedKeyMaterial: ({ id, here, material }) => ["delete-material", id, material, here],
  RotateKeyOnDemand: ({ id }) => ["rotate", id],
  EnableKey: ({ id, here }) => ["enable", id, here],
  DisableKey: ({ id, here }) => ["disable", id, here],
  ScheduleKeyDeletion: (it) => ["delete", it.id, it.here, "--days", daysOf(it)],
  CancelKeyDeletion: ({ id, here }) => ["cancel-deletion", id, here],
};

const keyCommand = (cluster) => (it, endpoint) => {
  const given = { ...it, id: idOf(it), here: ["--region", it.region], bytes: bytesOf(cluster, it) };
  const words = COMMANDS[it.type]?.(given) ?? (given.id ? ["show", given.id] : ["list"]);
  const by = accountOf(it) ? ["--account", accountOf(it)] : [];
  return meridian(endpoint, "key", ...words.flat(), ...by);
};

/** Effects that say nothing but their name have a short command. */
function faultCommand({ type, fault }, endpoint) {
  const run = (...words) => meridian(endpoint, "chaos", ...words);
  const lags = profileAfter({ type, fault });
  if (lags) return run("profile", lags);
  if (type === "fault ended" && fault.id.startsWith("-")) {
    return `${run("heal")} -- ${shell(fault.id)}`;
  }
  if (type === "fault ended") return run("heal", fault.id);
  const { link, node, region, ...rest } = fault.fault;
  const [[effect, numbers], ...more] = Object.entries(rest);
  const lasted = fault.ended_ms && ["--for", span(Math.max(1, fault.ended_ms - fault.began_ms))];
  const isShort = !more.length && !Object.keys(numbers).length;
  if (!isShort || rest.calls || rest.keys) return run("add", JSON.stringify(timed(fault)));
  const place = link
    ? [link.from, link.to, !link.both_directions && "--one-way"]
    : [node ?? region];
  return run(effect.replaceAll("_", "-"), ...place, ...(lasted || []));
}

function timed({ fault, began_ms, ended_ms }) {
  return ended_ms ? { ...fault, duration_ms: Math.max(1, Math.round(ended_ms - began_ms)) } : fault;
}

function faultRequest({ type, fault }, endpoint = DEFAULT_ENDPOINT) {
  const lags = profileAfter({ type, fault });
  const at = (...path) => shell([endpoint, "chaos", ...path.map(url)].join("/"));
  if (lags) return `curl -X PUT ${at("profile", lags)}`;
  if (type === "fault ended") return `curl -X DELETE ${at("faults", fault.id)}`;
  return `curl ${at("faults")} -d ${shell(JSON.stringify(timed(fault)))}`;
}
