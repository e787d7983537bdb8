/**
 * Resolves host names as Consul does: on Linux with /etc/hosts and then the name servers of /etc/resolv.conf (hosts(5),
 * resolv.conf(5)), on other systems with their own resolver.
 *
 * `getaddrinfo` blocks a thread, Node runs only two calls at a time, and none can be canceled. So a few names without a
 * response would delay all others. A query of c-ares needs only a socket.
 */
import { readFileSync } from "node:fs";
import { hostname, networkInterfaces } from "node:os";
import { errnoError, errnoOf } from "../go-errors.ts";

export type Addresses = readonly [string, ...string[]];

/** As in Go: the time for which a file is not read again. */
const FILE_CACHE_MS = 5000;
const NOT_FOUND = new Set(["ENOTFOUND", "ENODATA", "EBADNAME"]);

/**
 * Returns the addresses of a name, the preferred one first.
 * @throws {NodeJS.ErrnoException} with a code of `node:dns`
 */
export async function resolveHost(host: string, signal?: AbortSignal): Promise<Addresses> {
  const { promises: dns } = process.getBuiltinModule("node:dns");
  const [first, ...others] =
    process.platform === "linux"
      ? (readHosts().get(hostKey(host)) ?? (await searchDns(host, signal)))
      : (await dns.lookup(host, { all: true })).map(({ address }) => address);
  if (first === undefined) throw errnoError("ENOTFOUND");
  return [first, ...others];
}

/** Returns the addresses of the first name in the search list that has any. @throws if a query has failed, and none has */
async function searchDns(host: string, signal?: AbortSignal): Promise<readonly string[]> {
  const settings = readResolvConf();
  const { Resolver } = process.getBuiltinModule("node:dns").promises;
  // One for each lookup: it reads the current name servers, and has its own source port.
  const resolver = new Resolver({ timeout: settings.timeoutS * 1000, tries: settings.attempts });
  const cancel = (): void => resolver.cancel();
  signal?.addEventListener("abort", cancel);
  let failure: unknown;
  const asEmpty = (error: unknown): string[] => {
    if (!NOT_FOUND.has(errnoOf(error) ?? "")) failure ??= error;
    return [];
  };
  try {
    for (const name of searchList(host, settings)) {
      signal?.throwIfAborted();
      const [v4, v6] = await Promise.all([
        resolver.resolve4(name).catch(asEmpty),
        resolver.resolve6(name).catch(asEmpty),
      ]);
      if (v4.length + v6.length === 0) continue;
      return v6.length === 0 || hasExternalIpv4() ? [...v4, ...v6] : [...v6, ...v4];
    }
  } finally {
    signal?.removeEventListener("abort", cancel);
  }
  if (failure !== undefined) throw failure;
  return [];
}

const hasExternalIpv4 = (): boolean =>
  Object.values(networkInterfaces())
    .flat()
    .some((address) => address?.family === "IPv4" && !address.internal);

interface ResolverSettings {
  readonly search: readonly string[];
  /** A name with fewer dots is tried with the search domains first. */
  readonly ndots: number;
  readonly timeoutS: number;
  readonly attempts: number;
}

/** Returns the names to query, in order. */
export function searchList(host: string, { search, ndots }: ResolverSettings): readonly string[] {
  if (host.endsWith(".")) return [host];
  const searched = search.filter((domain) => domain !== ".").map((domain) => `${host}.${domain}`);
  return host.split(".").length > ndots ? [host, ...searched] : [...searched, host];
}

/** @param machine the host name, whose domain is the default for `search` */
export function parseResolvConf(text: string, machine: string): ResolverSettings {
  const lines = wordsOfLines(text);
  const options = lines.filter(([key]) => key === "options").flat();
  const option = (name: string): number | undefined => {
    const given = options.findLast((word) => new RegExp(`^${name}:\\d+$`).test(word));
    return given === undefined ? undefined : Number(given.slice(name.length + 1));
  };
  const search = lines.findLast(([key]) => key === "search" || key === "domain")?.slice(1);
  return {
    search: search ?? /\.(.+)/.exec(machine)?.slice(1) ?? [],
    ndots: option("ndots") ?? 1,
    // The limits and defaults of resolv.conf(5).
    timeoutS: Math.min(option("timeout") || 5, 30),
    attempts: Math.min(option("attempts") || 2, 5),
  };
}

/** Returns the addresses by name in lowercase, in the order of the file. */
export function parseHosts(text: string): ReadonlyMap<string, readonly string[]> {
  const { isIP } = process.getBuiltinModule("node:net");
  const hosts = new Map<string, string[]>();
  for (const [address = "", ...names] of wordsOfLines(text)) {
    if (isIP(address) === 0) continue;
    for (const name of names.map(hostKey)) {
      hosts.set(name, [...new Set(hosts.get(name)).add(address)]);
    }
  }
  return hosts;
}

const hostKey = (name: string): string => name.toLowerCase().replace(/\.$/, "");

const wordsOfLines = (text: string): readonly (readonly string[])[] =>
  text.split("\n").map((line) => line.replace(/[#;].*/, "").match(/\S+/g) ?? []);

const readHosts = cachedFile("/etc/hosts", parseHosts);
const readResolvConf = cachedFile("/etc/resolv.conf", (text) => parseResolvConf(text, hostname()));

/** Returns a function that returns the parsed file. It reads synchronously, so that it does not wait for the thread pool. */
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

function readOr(path: string, fallback: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return fallback;
  }
}
