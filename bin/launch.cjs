"use strict";
/**
 * Runs the bundled command, also in the single executable (scripts/build-exe.mjs), which contains the same files.
 *
 * Loads the chunks with the V8 code cache that the build recorded (scripts/code-cache.mjs). Without it, an agent spends
 * its start and its first thousand requests on compiling. A missing cache, or one of another V8 version, is ignored.
 */
const { readFileSync } = require("node:fs");
const { join } = require("node:path");
const { getAsset, getRawAsset, isSea } = require("node:sea");
const { Script } = require("node:vm");

const DIR = join(__dirname, "..", "dist", "bin");
const CACHE_DIR = join(DIR, `code-cache-${process.arch}-${process.version}`);

/**
 * V8's `--interrupt-budget` by major version: the bytecode that a function runs before V8 optimizes it. The default in
 * Node 20 is meant for V8 with a mid-tier compiler, which Node 20 lacks. With the default, the optimizing compiler takes
 * half of the processor time during an agent's first thousand requests.
 */
const V8_INTERRUPT_BUDGET = { 11: { startup: 200_000, default: 67_584 } };
/** Then the default applies, so that rarely called functions are optimized too: checks need a sixth less time. */
const STARTUP_MS = 10_000;
const v8Major = Number.parseInt(process.versions.v8, 10);
const budget = V8_INTERRUPT_BUDGET[v8Major];
let hasDefaultFlags = budget === undefined;
// Loaded only if it is needed.
const { setFlagsFromString } = hasDefaultFlags ? {} : require("node:v8");
if (!hasDefaultFlags) {
  setFlagsFromString(`--interrupt-budget=${budget.startup}`);
  setTimeout(() => {
    hasDefaultFlags = true;
    setFlagsFromString(`--interrupt-budget=${budget.default}`);
  }, STARTUP_MS).unref();
}

/** V8 accepts a code cache, including the one inside Node, only under the flags with which it was recorded. */
function withDefaultFlags(work) {
  if (hasDefaultFlags) return work();
  setFlagsFromString(`--interrupt-budget=${budget.default}`);
  try {
    return work();
  } finally {
    setFlagsFromString(`--interrupt-budget=${budget.startup}`);
  }
}

/**
 * In Node 20, `{ ...record, added }` takes 40 times as long as in later versions, and each result has a hidden class of its own, which
 * slows down all code that reads it. `{ ...null, ...record, added }` avoids that. scripts/bundle.mjs marks these literals.
 */
const withFastCopies = (source) =>
  v8Major === 11 ? source.replaceAll("/*copy*/", "...null,") : source;

/** Loaded modules by file name. */
const loaded = new Map();

function load(name) {
  const cached = loaded.get(name);
  if (cached !== undefined) return cached.exports;
  const path = join(DIR, name);
  // A chunk is a function of (require, module, exports, __filename) in ASCII (scripts/bundle.mjs).
  const source = withFastCopies(bytesOf(path).latin1Slice());
  const cachedData = cacheOf(name);
  const script = withDefaultFlags(() => new Script(source, { filename: path, cachedData }));
  const module = { script, exports: {} };
  loaded.set(name, module);
  try {
    script.runInThisContext()(requireFrom, module, module.exports, path);
  } catch (error) {
    // The module is incomplete: the next load runs it again.
    loaded.delete(name);
    throw error;
  }
  return module.exports;
}

function requireFrom(id) {
  return id.startsWith("./") ? load(id.slice(2)) : withDefaultFlags(() => require(id));
}

/**
 * The files of the single executable: their contents one after the other, and the place of each by its path below dist/bin.
 * They are one asset, since Node reads the head of each asset at startup, which would cost a page fault per file.
 */
const packed = isSea()
  ? { bytes: Buffer.from(getRawAsset("chunks")), places: JSON.parse(getAsset("places", "utf8")) }
  : undefined;

function bytesOf(path) {
  if (packed === undefined) return readFileSync(path);
  const [start, end] = packed.places[path.slice(DIR.length + 1)];
  return packed.bytes.subarray(start, end);
}

function cacheOf(name) {
  try {
    return bytesOf(join(CACHE_DIR, name));
  } catch {
    return undefined;
  }
}

module.exports = { CACHE_DIR, DIR, load, loaded, withDefaultFlags };
if (require.main === module) load("rollcall.cjs");
