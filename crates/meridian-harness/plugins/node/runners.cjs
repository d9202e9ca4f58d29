// Which test runners have a plugin. The others are reported, so that a hunt does not take a suite
// for a script, and its setup for the application.
"use strict";

const { readFileSync, realpathSync } = require("node:fs");
const { writeEvent } = require("./events.cjs");
const { parentTest } = require("./settings.cjs");

/** @type {Record<string, number[]>} By package. The plugins depend on the internals of each. */
const MAJOR_VERSIONS = { jest: [29, 30], mocha: [9, 10, 11, 12], vitest: [3, 4, 5] };
/** Packages whose command runs tests. */
const WITHOUT_PLUGIN = [
  "@cucumber/cucumber",
  "@hapi/lab",
  "ava",
  "jasmine",
  "qunit",
  "tap",
  "tape",
  "uvu",
];
const PACKAGE = /^(.*\/node_modules\/((?:@[^/]+\/)?[^/]+))\//;

/** @type {Set<string>} */
const reported = new Set();

/**
 * @param {string} name
 * @param {string} [version]
 */
function reportUnsupported(name, version) {
  // A runner that a test has started is part of that test, with or without a plugin.
  if (parentTest !== undefined || process.env.MERIDIAN_TEST_ID || reported.has(name)) return;
  reported.add(name);
  writeEvent({ event: "unsupported", runner: version ? `${name} ${version}` : name });
}

/**
 * @param {() => {version: string}} readManifest
 * @returns {string | undefined}
 */
function versionOf(readManifest) {
  try {
    return readManifest().version;
  } catch {
    return undefined;
  }
}

/**
 * @param {string} name
 * @param {() => {version: string}} readManifest
 * @returns {boolean}
 */
function hasPlugin(name, readManifest) {
  return MAJOR_VERSIONS[name].includes(Number.parseInt(versionOf(readManifest) ?? "", 10));
}

/**
 * Reports the runner unless this version has a plugin.
 * @param {string} name
 * @param {() => {version: string}} readManifest
 * @returns {boolean} Whether it has one.
 */
function checkVersion(name, readManifest) {
  const isKnown = hasPlugin(name, readManifest);
  if (!isKnown) reportUnsupported(name, versionOf(readManifest));
  return isKnown;
}

/**
 * The same for node:test.
 * @param {boolean} [hasKnownInternals]
 * @returns {boolean}
 */
function checkNodeVersion(hasKnownInternals = true) {
  const [major, minor] = process.versions.node.split(".").map(Number);
  const isKnown = (major === 20 && minor >= 13) || (major >= 22 && major <= 26);
  if (isKnown && hasKnownInternals) return true;
  reportUnsupported("node:test", process.versions.node);
  return false;
}

/**
 * A new version may move the internals by which its plugin is loaded. So a runner is also
 * recognized by the package that has the main script.
 */
function checkCommand() {
  if (process.execArgv.includes("--test")) checkNodeVersion();
  let script;
  try {
    // The commands in node_modules/.bin are symbolic links.
    script = realpathSync(process.argv[1]);
  } catch {
    // There is no script, as with --eval.
    return;
  }
  const [, directory, name = ""] = PACKAGE.exec(script.replaceAll("\\", "/")) ?? [];
  if (Object.hasOwn(MAJOR_VERSIONS, name)) {
    checkVersion(name, () => JSON.parse(readFileSync(`${directory}/package.json`, "utf8")));
  } else if (WITHOUT_PLUGIN.includes(name)) {
    reportUnsupported(name);
  } else if (["playwright", "@playwright/test"].includes(name) && process.argv[2] === "test") {
    reportUnsupported("playwright");
  }
}

module.exports = { checkCommand, checkNodeVersion, checkVersion, hasPlugin, reportUnsupported };
