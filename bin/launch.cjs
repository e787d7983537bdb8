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

const v8Major = Number.parseInt(process.versions.v8, 10);
/** The flags of V8 that differ from their defaults: the current flag by the default one. */
const changedFlags = new Map();
/** Loads the module only if it is needed. */
const setFlag = (flag) => require("node:v8").setFlagsFromString(flag);

function changeFlag(defaultFlag, flag) {
  if (flag === (changedFlags.get(defaultFlag) ?? defaultFlag)) return;
  if (flag === defaultFlag) changedFlags.delete(defaultFlag);
  else changedFlags.set(defaultFlag, flag);
  setFlag(flag);
}

/** V8 accepts a code cache, including the one inside Node, only under the flags with which it was recorded. */
function withDefaultFlags(work) {
  for (const flag of changedFlags.keys()) setFlag(flag);
  try {
    return work();
  } finally {
    for (const flag of changedFlags.values()) setFlag(flag);
  }
}

/**
 * `--interrupt-budget` is the bytecode that a function runs before V8 optimizes it. The default in Node 20 is meant for V8 with
 * a mid-tier compiler, which Node 20 lacks. With the default, the optimizing compiler takes half of the processor time during an
 * agent's first thousand requests.
 */
const DEFAULT_BUDGET = "--interrupt-budget=67584";
/** Then the default applies, so that rarely called functions are optimized too: checks need a sixth less time. */
const STARTUP_MS = 10_000;
if (v8Major === 11) {
  changeFlag(DEFAULT_BUDGET, "--interrupt-budget=200000");
  setTimeout(() => changeFlag(DEFAULT_BUDGET, DEFAULT_BUDGET), STARTUP_MS).unref();
}

const LOAD_INTERVAL_MS = 1000;
/** CPU time within one interval above which the process is busy. */
const BUSY_MS = 100;
/** A busy heap may double between two full collections, as Go's does, and grow by this much at least. */
const GROWTH_MIN_BYTES = 96 * 1024 * 1024;
/** V8 blocks for 50 to 260 ms when it compacts an idle heap of 300 MB and returns its free pages. A larger heap than this keeps them. */
const COMPACTED_MAX_BYTES = 128 * 1024 * 1024;
let lastUsage;

const switchFlag = (name, isDefaultOn, isOn) =>
  changeFlag(isDefaultOn ? `--${name}` : `--no-${name}`, isOn ? `--${name}` : `--no-${name}`);

/**
 * Under load, V8 can set the limit of the heap so close to its size that a full collection follows each collection of the young
 * generation. In Node 24, each 64 MB of buffers cause one too. They took a quarter of a server's time. An idle process keeps the
 * defaults, which need less memory.
 */
function adaptHeapToLoad() {
  const { user, system } = process.cpuUsage(lastUsage);
  const isBusy = lastUsage !== undefined && user + system > BUSY_MS * 1000;
  lastUsage = process.cpuUsage();
  const usedBytes = isBusy ? require("node:v8").getHeapStatistics().used_heap_size : 0;
  const percent = isBusy ? 100 * Math.ceil(GROWTH_MIN_BYTES / usedBytes) : 0;
  changeFlag("--heap-growing-percent=0", `--heap-growing-percent=${percent}`);
  if (v8Major === 13) switchFlag("external-memory-accounted-in-global-limit", false, isBusy);
  if (!isBusy) return;
  if (v8Major === 13) {
    const isLarge = usedBytes > COMPACTED_MAX_BYTES;
    switchFlag("memory-reducer-favors-memory", true, !isLarge);
    // During a restore nearly all young objects survive, and copying them blocks for up to 50 ms. Earlier collections are shorter.
    changeFlag("--minor-gc-task-trigger=80", `--minor-gc-task-trigger=${isLarge ? 30 : 80}`);
  }
  // After a restore, V8 would expect temporary objects of the same code to live long, and allocate them in the old generation.
  // There they keep young garbage alive: with a million keys, each minor collection took 20 ms instead of 1 ms.
  switchFlag("allocation-site-pretenuring", true, false);
}
setInterval(adaptHeapToLoad, LOAD_INTERVAL_MS).unref();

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
  if (cached?.isComplete) return cached.exports;
  if (cached !== undefined) throw new Error(`${name} and another chunk need each other to load`);
  const path = join(DIR, name);
  // A chunk is a function of (require, requireAtFirstUse, module, exports, __filename) in ASCII (scripts/bundle.mjs).
  const source = withFastCopies(bytesOf(path).latin1Slice());
  const cachedData = cacheOf(name);
  const script = withDefaultFlags(() => new Script(source, { filename: path, cachedData }));
  const module = { script, exports: {}, isComplete: false };
  loaded.set(name, module);
  try {
    script.runInThisContext()(requireFrom, requireAtFirstUse, module, module.exports, path);
  } catch (error) {
    // The module is incomplete: the next load runs it again.
    loaded.delete(name);
    throw error;
  }
  module.isComplete = true;
  return module.exports;
}

function requireFrom(id) {
  return id.startsWith("./") ? load(id.slice(2)) : withDefaultFlags(() => require(id));
}

/** The results of `requireAtFirstUse`, by module. */
const deferred = new Map();

/** Returns an object that inherits the exports of a module. The module is loaded when the first of them is read. */
function requireAtFirstUse(id) {
  const module = loaded.get(id.slice(2));
  const known = module?.isComplete ? module.exports : deferred.get(id);
  if (known !== undefined) return known;
  const get = (_, name) => Object.setPrototypeOf(exports, requireFrom(id))[name];
  const exports = Object.create(new Proxy({}, { get }));
  deferred.set(id, exports);
  if (packed === undefined && id.startsWith("./")) loadSoon(id);
  return exports;
}

/**
 * The files of the single executable: their contents one after the other, and the place of each by its path below dist/bin.
 * They are one asset, since Node reads the head of each asset at startup, which would cost a page fault per file.
 */
const packed = isSea()
  ? { bytes: Buffer.from(getRawAsset("chunks")), places: JSON.parse(getAsset("places", "utf8")) }
  : undefined;

/** An update can replace the files while an agent runs, so it does not defer them for long. */
const DEFERRED_FILES_MS = 1000;

function loadSoon(id) {
  const tryLoad = () => {
    try {
      requireFrom(id);
    } catch {
      // The first use of the chunk reports the error.
    }
  };
  setTimeout(tryLoad, DEFERRED_FILES_MS).unref();
}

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
