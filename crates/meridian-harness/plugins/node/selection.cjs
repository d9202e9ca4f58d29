// Test IDs, and which of them MERIDIAN_TEST_SELECTION selects.
"use strict";

const { readFileSync, realpathSync } = require("node:fs");
const path = require("node:path");
const { wellFormed } = require("./events.cjs");
const settings = require("./settings.cjs");

/**
 * @param {string} file
 * @returns {string}
 */
function realPath(file) {
  try {
    return realpathSync(file);
  } catch {
    return path.resolve(file);
  }
}

/** @returns {Set<string> | undefined} */
function readSelection() {
  if (!settings.selectionFile || settings.parentTest !== undefined) return undefined;
  try {
    return new Set(readFileSync(settings.selectionFile, "utf8").split(/\r?\n/));
  } catch (error) {
    process.stderr.write(`meridian: ignoring MERIDIAN_TEST_SELECTION: ${error}\n`);
    return undefined;
  }
}

const root = realPath(settings.root ?? ".");
const selection = readSelection();

/** A test file, a describe block or a test. */
class TestNode {
  /** @type {Map<string, number>} How often each ID was asked for in this file. */
  uses = new Map();
  isSelected = false;

  /**
   * @param {string} id
   * @param {string} file The absolute path of the test file.
   * @param {TestNode} [parent]
   */
  constructor(id, file, parent) {
    this.id = id;
    this.file = file;
    this.childPrefix = id + (parent ? " > " : "::");
    if (parent) this.uses = parent.uses;
    this.isSelected = !selection || selection.has(id) || Boolean(parent?.isSelected);
  }

  /**
   * @param {string} file
   * @returns {TestNode}
   */
  static ofFile(file) {
    const real = realPath(file);
    return new TestNode(path.relative(root, real).replaceAll(path.sep, "/"), real);
  }

  /**
   * Call it in the order of declaration, which numbers the duplicates.
   * @param {unknown} name
   * @returns {TestNode}
   */
  addChild(name) {
    const oneLine = wellFormed(String(name)).replace(/\p{Cc}+/gu, " ").trim();
    const plain = this.childPrefix + (oneLine || "<anonymous>");
    let count = this.uses.get(plain) ?? 0;
    let id;
    do {
      count += 1;
      id = count === 1 ? plain : `${plain} #${count}`;
    } while (this.uses.has(id));
    this.uses.set(id, 1).set(plain, count);
    return new TestNode(id, this.file, this);
  }

  /** @returns {boolean} Whether this file or describe block may have a selected test. */
  containsSelected() {
    return this.isSelected || [...(selection ?? [])].some((id) => id.startsWith(this.childPrefix));
  }
}

module.exports = { TestNode, hasSelection: selection !== undefined };
