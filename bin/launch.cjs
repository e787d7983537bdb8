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
/** Loads the module only if it is needed. */
const setFlag = (flag) => require("node:v8").setFlagsFromString(flag);

/**
 * `--interrupt-budget` is the bytecode that a function runs before V8 optimizes it. The default in Node 20 is meant for V8 with
 * a mid-tier compiler, which Node 20 lacks. With the default, the optimizing compiler takes half of the processor time during an
 * agent's first thousand requests.
 */
const DEFAULT_BUDGET = "--interrupt-budget=67584";
const STARTUP_BUDGET = "--interrupt-budget=200000";
/** Then the default applies, so that rarely called functions are optimized too: checks need a sixth less time. */
const STARTUP_MS = 10_000;
let hasStartupBudget = v8Major === 11;
if (hasStartupBudget) {
  setFlag(STARTUP_BUDGET);
  const endStartup = () => {
    hasStartupBudget = false;
    setFlag(DEFAULT_BUDGET);
  };
  setTimeout(endStartup, STARTUP_MS).unref();
}

/** V8 accepts a code cache, including the one inside Node, only under the flags with which it was recorded. */
function withDefaultBudget(work) {
  if (!hasStartupBudget) return work();
  setFlag(DEFAULT_BUDGET);
  try {
    return work();
  } finally {
    setFlag(STARTUP_BUDGET);
  }
}

const LOAD_INTERVAL_MS = 1000;
/** CPU time within one interval above which the process is busy. */
const BUSY_MS = 100;
/** A busy heap may double between two full collections, as Go's does, and grow by this much at least. */
const GROWTH_MIN_BYTES = 96 * 1024 * 1024;
/** V8 applies the factor of the heap to buffers too. They may double, or grow by about this much. */
const BUFFER_GROWTH_BYTES = 512 * 1024 * 1024;
/** An idle heap up to this size gets the limit of V8, which needs less memory. A larger one may still double. */
const SMALL_HEAP_BYTES = 64 * 1024 * 1024;
/** V8 blocks for 50 to 260 ms when it compacts an idle heap of 300 MB and returns its free pages. A larger heap than this keeps them. */
const COMPACTED_MAX_BYTES = 128 * 1024 * 1024;

/** Returns the flags of V8 for a process that has been busy. */
function heapFlagsOf({ used_heap_size: usedBytes, external_memory: bufferBytes }, isBusy) {
  const factorMax = Math.ceil(BUFFER_GROWTH_BYTES / bufferBytes);
  const busyPercent = 100 * Math.min(Math.ceil(GROWTH_MIN_BYTES / usedBytes), factorMax);
  const idlePercent = usedBytes > SMALL_HEAP_BYTES || factorMax === 1 ? 100 : 0;
  const flags = [
    // Under load, V8 can set the limit so close to the size of the heap that a full collection follows each minor one.
    `--heap-growing-percent=${isBusy ? busyPercent : idlePercent}`,
    // After a restore, V8 would expect temporary objects of the same code to live long, and allocate them in the old generation.
    // There they keep young garbage alive: with a million keys, each minor collection took 20 ms instead of 1 ms.
    "--no-allocation-site-pretenuring",
  ];
  if (v8Major !== 13) return flags;
  const isLarge = usedBytes > COMPACTED_MAX_BYTES;
  return [
    ...flags,
    // Otherwise each 64 MB of buffers cause a full collection.
    "--external-memory-accounted-in-global-limit",
    `--${isLarge ? "no-" : ""}memory-reducer-favors-memory`,
    // During a restore nearly all young objects survive, and copying them blocks for up to 50 ms. Earlier collections are shorter.
    `--minor-gc-task-trigger=${isLarge ? 30 : 80}`,
  ];
}

let lastUsage;
/** The current result of `heapFlagsOf`; undefined until the process has been busy. */
let heapFlags;

/**
 * Gives a busy process more room for garbage: full collections took a quarter of a server's time.
 *
 * Do not reset these flags for a large heap, not even briefly: it would be far beyond its default limit, and V8 would collect it in
 * one step, which blocks for up to a second at 300 MB. So chunks that are loaded later are compiled without their code cache.
 */
function adaptHeapToLoad() {
  const { user, system } = process.cpuUsage(lastUsage);
  const isBusy = lastUsage !== undefined && user + system > BUSY_MS * 1000;
  lastUsage = process.cpuUsage();
  if (!isBusy && heapFlags === undefined) return;
  const flags = heapFlagsOf(require("node:v8").getHeapStatistics(), isBusy);
  for (const flag of flags) if (!heapFlags?.includes(flag)) setFlag(flag);
  heapFlags = flags;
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
  if (cached?.isComplete) return cached.exports;
  if (cached !== undefined) throw new Error(`${name} and another chunk need each other to load`);
  const path = join(DIR, name);
  // A chunk is a function of (require, requireAtFirstUse, module, exports, __filename) in ASCII (scripts/bundle.mjs).
  const source = withFastCopies(bytesOf(path).latin1Slice());
  const cachedData = cacheOf(name);
  const script = withDefaultBudget(() => new Script(source, { filename: path, cachedData }));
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
  return id.startsWith("./") ? load(id.slice(2)) : withDefaultBudget(() => require(id));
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

/**
 * Variables that change how Node runs, prints or verifies. They are set for other programs, such as the one that `lock` runs.
 * bin/rollcall has the same list. OPENSSL_CONF applies, because it enables FIPS.
 */
const NODE_VARIABLES = `NODE_COMPILE_CACHE NODE_DEBUG NODE_DEBUG_NATIVE NODE_EXTRA_CA_CERTS NODE_ICU_DATA NODE_OPTIONS
  NODE_PENDING_DEPRECATION NODE_REDIRECT_WARNINGS NODE_TLS_REJECT_UNAUTHORIZED NODE_USE_ENV_PROXY NODE_USE_SYSTEM_CA
  NODE_V8_COVERAGE UV_THREADPOOL_SIZE UV_USE_IO_URING`.split(/\s+/);

/**
 * Renames these variables for the child processes (src/platform/node/processes.ts). Node has read some of them already, so the
 * executable starts again in the same process, except on Windows.
 */
function hideNodeVariables() {
  const names = NODE_VARIABLES.filter((name) => name in process.env);
  for (const name of names) {
    process.env[`ROLLCALL_CHILD_${name}`] = process.env[name];
    delete process.env[name];
  }
  if (names.length === 0 || process.platform === "win32") return;
  process.execve?.(process.execPath, [process.argv0, ...process.argv.slice(2)], process.env);
}

module.exports = { adaptHeapToLoad, CACHE_DIR, DIR, load, loaded, withDefaultBudget };
if (require.main === module) {
  if (isSea()) hideNodeVariables();
  setInterval(adaptHeapToLoad, LOAD_INTERVAL_MS).unref();
  load("rollcall.cjs");
}
