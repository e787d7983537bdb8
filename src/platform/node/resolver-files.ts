/**
 * Reads the files that configure the lookup of names, as Go does: hosts(5), resolv.conf(5) and
 * nsswitch.conf(5).
 */
import { readFileSync } from "node:fs";
import { hostname } from "node:os";
import { errnoOf } from "../go-errors.ts";

/** The time for which a file is not read again, as in Go. */
const FILE_CACHE_MS = 5000;

export interface ResolverSettings {
  /** The addresses of one to three name servers. */
  readonly servers: readonly string[];
  readonly search: readonly string[];
  /**
   * The number of dots from which a name is first tried as it is. A name with fewer dots is tried
   * with the search domains first.
   */
  readonly ndots: number;
  /** The time limit for one server in one attempt, in seconds. */
  readonly timeoutS: number;
  readonly attempts: number;
  /** Whether each query starts at the next server. */
  readonly rotates: boolean;
  readonly usesTcp: boolean;
  /** Whether the query for AAAA records waits until the query for A records has ended. */
  readonly isSequential: boolean;
}

/**
 * Parses the text of /etc/resolv.conf.
 *
 * @param machine the host name, whose domain is the default for `search`
 */
export function parseResolvConf(text: string, machine: string): ResolverSettings {
  const lines = wordsOfLines(text, /[#;].*/);
  const options = lines.filter(([key]) => key === "options").flat();
  const has = (...names: string[]): boolean => names.some((name) => options.includes(name));
  const option = (name: string, unset: number, min: number, max: number): number => {
    const given = options.findLast((word) => new RegExp(`^${name}:\\d+$`).test(word));
    return Math.min(max, Math.max(min, Number(given?.slice(name.length + 1) ?? unset)));
  };
  const servers = lines.flatMap(([key, address = ""]) =>
    key === "nameserver" && isAddress(address) ? [address] : [],
  );
  const search = (lines.findLast(([key]) => key === "search" || key === "domain") ?? [])
    .slice(1)
    .map(hostKey)
    .filter((domain) => domain !== "");
  return {
    servers: servers.length === 0 ? ["127.0.0.1", "::1"] : servers.slice(0, 3),
    search: search.length === 0 ? (/\.(.+)/.exec(hostKey(machine))?.slice(1) ?? []) : search,
    // The defaults and limits of resolv.conf(5).
    ndots: option("ndots", 1, 0, 15),
    timeoutS: option("timeout", 5, 1, 30),
    attempts: option("attempts", 2, 1, 5),
    rotates: has("rotate"),
    usesTcp: has("use-vc", "usevc", "tcp"),
    isSequential: has("single-request", "single-request-reopen"),
  };
}

/** Returns the addresses by `hostKey`, in the order of the file. */
export function parseHosts(text: string): ReadonlyMap<string, readonly string[]> {
  const hosts = new Map<string, string[]>();
  for (const [address = "", ...names] of wordsOfLines(text, /#.*/)) {
    if (!isAddress(address)) continue;
    for (const name of names.map(hostKey)) {
      hosts.set(name, [...new Set(hosts.get(name)).add(address)]);
    }
  }
  return hosts;
}

/**
 * Returns the order of `files` and `dns`. Other sources need the C library. Without `dns`, they
 * probably replace it: then the default applies.
 */
export function parseNsswitch(text: string): readonly ("files" | "dns")[] {
  const [, line = ""] = /^[ \t]*hosts[ \t]*:([^#\n]*)/m.exec(text) ?? [];
  const named: readonly string[] = line.replace(/\[.*?\]/g, " ").match(/\S+/g) ?? [];
  const known = named.filter((source) => source === "files" || source === "dns");
  const isComplete = known.includes("dns") || (known.length > 0 && known.length === named.length);
  return isComplete ? known : ["files", "dns"];
}

export const hostKey = (name: string): string => name.toLowerCase().replace(/\.$/, "");

const isAddress = (text: string): boolean => process.getBuiltinModule("node:net").isIP(text) !== 0;

const wordsOfLines = (text: string, comment: RegExp): readonly (readonly string[])[] =>
  text.split("\n").map((line) => line.replace(comment, "").match(/\S+/g) ?? []);

export const readHosts = cachedFile("/etc/hosts", parseHosts);
export const readNsswitch = cachedFile("/etc/nsswitch.conf", parseNsswitch);
export const readResolvConf = cachedFile("/etc/resolv.conf", (text) =>
  parseResolvConf(text, hostname()),
);

/**
 * Returns a function that returns the parsed file. It reads synchronously, so that it does not wait
 * for the thread pool.
 */
function cachedFile<T>(path: string, parse: (text: string) => T): () => T {
  let cached: { readonly text: string; readonly value: T; readonly readAt: number } | undefined;
  return () => {
    const now = performance.now();
    if (cached !== undefined && now - cached.readAt < FILE_CACHE_MS) return cached.value;
    const text = readOr(path, cached?.text ?? "");
    cached = { text, value: text === cached?.text ? cached.value : parse(text), readAt: now };
    return cached.value;
  };
}

/**
 * Returns the text of a file, or "" if it is missing.
 *
 * @param fallback for other errors, such as a lack of descriptors
 */
function readOr(path: string, fallback: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch (error) {
    return errnoOf(error) === "ENOENT" ? "" : fallback;
  }
}
