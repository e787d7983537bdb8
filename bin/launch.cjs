"use strict";
/**
 * Runs the bundled command, also in the single executable (scripts/build/build-exe.ts), which
 * contains the same files.
 *
 * Loads the chunks with the V8 code cache that the build recorded (scripts/build/code-cache.ts).
 * Without it, an agent spends its start and its first thousand requests on compiling. A missing
 * cache, or one of another V8 version, is ignored.
 */
const { accessSync, constants, readFileSync, statSync } = require("node:fs");
const { join } = require("node:path");
const { getAsset, getRawAsset, isSea } = require("node:sea");
const { Script } = require("node:vm");

const DIR = join(__dirname, "..", "dist", "bin");
const CACHE_DIR = join(DIR, `code-cache-${process.arch}-${process.version}`);

/** Loaded modules by file name. */
const loaded = new Map();

/** @param {string} name */
function load(name) {
  const cached = loaded.get(name);
  if (cached?.isComplete) return cached.exports;
  if (cached !== undefined) throw new Error(`${name} and another chunk need each other to load`);
  const path = join(DIR, name);
  // A chunk is a function of (require, requireAtFirstUse, module, exports, __filename) in ASCII
  // (scripts/build/bundle.ts).
  const source = bytesOf(path).latin1Slice();
  const cachedData = cacheOf(name);
  const script = new Script(source, { filename: path, cachedData });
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

/** @param {string} id */
function requireFrom(id) {
  return id.startsWith("./") ? load(id.slice(2)) : require(id);
}

/** The results of `requireAtFirstUse`, by module. */
const deferred = new Map();

/**
 * Returns an object that inherits the exports of a module. The module is loaded when the first of
 * them is read.
 *
 * @param {string} id
 */
function requireAtFirstUse(id) {
  const module = loaded.get(id.slice(2));
  const known = module?.isComplete ? module.exports : deferred.get(id);
  if (known !== undefined) return known;
  /** @type {(target: object, name: string) => unknown} */
  const get = (_, name) => Object.setPrototypeOf(exports, requireFrom(id))[name];
  const exports = Object.create(new Proxy({}, { get }));
  deferred.set(id, exports);
  if (packed === undefined && id.startsWith("./")) loadSoon(id);
  return exports;
}

/**
 * The files of the single executable: their contents one after the other, and the place of each by
 * its path below dist/bin. They are one asset, since Node reads the head of each asset at startup,
 * which would cost a page fault per file.
 */
const packed = isSea()
  ? {
      bytes: Buffer.from(/** @type {ArrayBuffer} */ (getRawAsset("chunks"))),
      places: JSON.parse(getAsset("places", "utf8")),
    }
  : undefined;

/** An update can replace the files while an agent runs, so it does not defer them for long. */
const DEFERRED_FILES_MS = 1000;

/** @param {string} id */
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

/** @param {string} path */
function bytesOf(path) {
  if (packed === undefined) return readFileSync(path);
  const [start, end] = packed.places[path.slice(DIR.length + 1)];
  return packed.bytes.subarray(start, end);
}

/** The header of a code cache has a hash of V8's flags at this position. */
const FLAG_HASH_OFFSET = 12;
const readFlagHash = () => new Script("").createCachedData().readUInt32LE(FLAG_HASH_OFFSET);
const initialFlagHash = readFlagHash();

/**
 * V8 rejects a code cache that was recorded with other flags. An agent changes flags of the
 * collector and of the optimizing compiler, on a slow machine even before it has loaded its server.
 * Bytecode does not depend on those flags, so the cache gets the current hash. The header is a
 * private interface of V8, so delete this function if V8 leaves those flags out of the hash.
 *
 * @param {Buffer} cache
 */
function withCurrentFlags(cache) {
  const hash = readFlagHash();
  if (hash === initialFlagHash || cache.readUInt32LE(FLAG_HASH_OFFSET) !== initialFlagHash)
    return cache;
  // The assets of the executable are read-only.
  const copy = Buffer.from(cache);
  copy.writeUInt32LE(hash, FLAG_HASH_OFFSET);
  return copy;
}

/** @param {string} name */
function cacheOf(name) {
  try {
    return withCurrentFlags(bytesOf(join(CACHE_DIR, name)));
  } catch {
    return undefined;
  }
}

/**
 * Variables that change how Node runs, prints or verifies. They are set for other programs, such as
 * the one that `lock` runs. bin/rollcall has the same list. OPENSSL_CONF applies, because it
 * enables FIPS.
 */
const NODE_VARIABLES =
  `NODE_COMPILE_CACHE NODE_DEBUG NODE_DEBUG_NATIVE NODE_EXTRA_CA_CERTS NODE_ICU_DATA NODE_OPTIONS
  NODE_PENDING_DEPRECATION NODE_REDIRECT_WARNINGS NODE_TLS_REJECT_UNAUTHORIZED NODE_USE_ENV_PROXY NODE_USE_SYSTEM_CA
  NODE_V8_COVERAGE UV_THREADPOOL_SIZE UV_USE_IO_URING`.split(/\s+/);

/**
 * Reports whether a variable that Node has seen at its start has no effect once it is deleted.
 *
 * @param {string} name
 */
function isHarmless(name) {
  // Each TLS context names its authorities (src/platform/node/tls.ts). Node still reads the file,
  // and warns if it cannot.
  if (name === "NODE_EXTRA_CA_CERTS") return isReadableFile(process.env[name] ?? "");
  // The executable ignores the first (scripts/build/build-exe.ts). Node reads the second for each
  // connection.
  return name === "NODE_OPTIONS" || name === "NODE_TLS_REJECT_UNAUTHORIZED";
}

/** @param {string} path */
function isReadableFile(path) {
  try {
    accessSync(path, constants.R_OK);
    return statSync(path).isFile();
  } catch {
    return false;
  }
}

/**
 * Renames these variables for the child processes (src/platform/node/processes.ts). Node has read
 * some of them already, so the executable starts again in the same process, except on Windows.
 */
function hideNodeVariables() {
  const names = NODE_VARIABLES.filter((name) => name in process.env);
  const mustRestart = process.platform !== "win32" && !names.every(isHarmless);
  for (const name of names) {
    process.env[`ROLLCALL_CHILD_${name}`] = process.env[name];
    delete process.env[name];
  }
  if (!mustRestart) return;
  process.execve?.(process.execPath, [process.argv0, ...process.argv.slice(2)], process.env);
}

module.exports = { CACHE_DIR, DIR, load, loaded };
if (require.main === module) {
  if (isSea()) hideNodeVariables();
  // `rollcall demo` starts its apps in this way, because the executable can't run a script.
  if (process.argv[2] === "demo-app") load("demo-app.cjs").main(process.argv[3]);
  else load("rollcall.cjs");
}
