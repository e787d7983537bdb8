/**
 * Resolves host names as Consul does: on Linux with /etc/hosts and the name servers of
 * /etc/resolv.conf, on other systems with their own resolver.
 *
 * `getaddrinfo` blocks a thread, Node runs only two calls at a time, and none can be canceled. So a
 * few names without a response would delay all others. A query needs only a socket.
 */
import { errnoError } from "../go-errors.ts";
import type { Answer, Question } from "./address-query.ts";
import { sourceAddressFor } from "./outgoing-sockets.ts";
import {
  hostKey,
  readHosts,
  readNsswitch,
  readResolvConf,
  type ResolverSettings,
} from "./resolver-files.ts";

export type Addresses = readonly [string, ...string[]];

export interface LookupOptions {
  readonly signal?: AbortSignal;
  /**
   * Whether IPv4 addresses come first, as in Go's `ResolveIPAddr`. Otherwise the order is that of
   * Go's dialer.
   */
  readonly prefersIpv4?: boolean | undefined;
}

/**
 * Returns the addresses of a name, the preferred one first.
 *
 * @throws {Error} for `lookupError`, or the signal's reason
 */
export async function resolveHost(host: string, options: LookupOptions): Promise<Addresses> {
  const { promises: dns } = process.getBuiltinModule("node:dns");
  const found =
    process.platform === "linux"
      ? await searchSources(host, options.signal)
      : (await dns.lookup(host, { all: true })).map(({ address }) => address);
  const [first, ...others] = await sortAddresses([...new Set(found.map(unmapped))], options);
  if (first === undefined) throw errnoError("ENOTFOUND");
  return [first, ...others];
}

interface ServerAnswer extends Answer {
  /** The last DNS server that was asked. */
  readonly server: string;
}

async function searchSources(host: string, signal?: AbortSignal): Promise<readonly string[]> {
  let answer: ServerAnswer | undefined;
  for (const source of readNsswitch()) {
    if (source === "dns") answer = await searchDns(host, signal);
    const addresses = source === "dns" ? answer?.addresses : readHosts().get(hostKey(host));
    if (addresses?.[0] !== undefined) return addresses;
  }
  if (answer === undefined) return [];
  throw Object.assign(new Error(answer.failure ?? "no such host"), { server: answer.server });
}

/**
 * Returns the addresses of the first name in the search list that has any. Otherwise the first
 * failure, or an empty answer.
 */
async function searchDns(host: string, signal?: AbortSignal): Promise<ServerAnswer | undefined> {
  const settings = readResolvConf();
  const answers: ServerAnswer[] = [];
  for (const name of searchList(host, settings)) {
    const askingV4 = askServers({ name, type: "A" }, settings, signal);
    if (settings.isSequential) await askingV4;
    const askingV6 = askServers({ name, type: "AAAA" }, settings, signal);
    const [v4, v6] = await Promise.all([askingV4, askingV6]);
    const addresses = [...v4.addresses, ...v6.addresses];
    if (addresses.length > 0) return { addresses, server: v4.server };
    answers.push(v4, v6);
  }
  return answers.find(({ failure }) => failure !== undefined) ?? answers[0];
}

/**
 * Returns the names to query, in order, without a final dot. Omits invalid names, and those of Tor
 * (RFC 7686).
 */
export function searchList(host: string, { search, ndots }: ResolverSettings): readonly string[] {
  const name = host.replace(/\.$/, "");
  const searched = name === host ? search.map((domain) => `${name}.${domain}`) : [];
  const names = name.split(".").length > ndots ? [name, ...searched] : [...searched, name];
  // A text such as 10.1 is an invalid address, and no name.
  return /^[\d.]*$/.test(name) ? [] : names.filter(isQueried);
}

const isQueried = (name: string): boolean =>
  name.length <= 253 &&
  !/\.onion$/i.test(name) &&
  name.split(".").every((label) => /^(?!-)[\w-]{1,63}(?<!-)$/.test(label));

let rotation = 0;

/** Asks one server after the other until one knows whether the name has addresses. */
async function askServers(
  question: Question,
  settings: ResolverSettings,
  signal?: AbortSignal,
): Promise<ServerAnswer> {
  // Most commands look up no name, so they do not load the library for DNS messages.
  const { queryAddresses } = await import("./address-query.ts");
  const { servers, attempts, rotates } = settings;
  const first = rotates ? rotation++ : 0;
  for (let tries = 1; ; tries++) {
    const server = servers[(first + tries - 1) % servers.length] ?? "";
    const answer = await queryAddresses({ host: server, port: 53 }, question, settings, signal);
    if (answer.failure === undefined || tries === attempts * servers.length) {
      return { ...answer, server };
    }
  }
}

/**
 * Classes of addresses with the same label and scope, and their precedence (RFC 6724 §2.1), plus 1
 * for a small scope. The first match counts.
 */
const CLASSES = [
  { pattern: /^(?:127|169\.254)\./, precedence: 36 },
  { pattern: /^[^:]*$/, precedence: 35 },
  { pattern: /^::1$/, precedence: 50 },
  { pattern: /^f[cd][\da-f]{2}:/i, precedence: 3 },
  { pattern: /^fe[89ab][\da-f]:/i, precedence: 41 },
  { pattern: /:/, precedence: 40 },
] as const;
const classOf = (address: string) => CLASSES.find(({ pattern }) => pattern.test(address));

/**
 * Sorts by rules 1, 2, 5, 6 and 8 of RFC 6724 §6: a route exists, the source address is of the same
 * class, precedence.
 */
async function sortAddresses(
  addresses: readonly string[],
  { prefersIpv4 = false }: LookupOptions,
): Promise<readonly string[]> {
  if (addresses.length < 2) return addresses;
  const ranked: { readonly address: string; readonly rank: number }[] = [];
  // One at a time, since each needs a descriptor.
  for (const address of addresses) {
    const source = await sourceAddressFor(address);
    const own = classOf(address);
    const precedence = (own?.precedence ?? 0) + (prefersIpv4 && !address.includes(":") ? 100 : 0);
    const rank = source === undefined ? 0 : classOf(source) === own ? precedence : 1;
    ranked.push({ address, rank });
  }
  return ranked.toSorted((a, b) => b.rank - a.rank).map(({ address }) => address);
}

/**
 * Converts an IPv4-mapped IPv6 address (`::ffff:127.0.0.1`), which IPv4 peers of a socket on `::`
 * have.
 */
export function unmapped(address: string): string {
  return address.startsWith("::ffff:") && address.includes(".") ? address.slice(7) : address;
}
