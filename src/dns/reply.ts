/**
 * Replies before encoding, with all records that a lookup found. For each query, truncate.ts
 * selects the answers that fit, and their order.
 */
import type { RuntimeConfig } from "../config/index.ts";
import type { Rcode } from "./message-decode.ts";
import { encodeName, isWithin, NAME_MAX_BYTES, type Name } from "./names.ts";
import type { RecordOf, ResourceRecord } from "./records.ts";
import type { DnsSettings } from "./settings.ts";

/** A record of the answer section, and the additional records that are sent with it. */
export interface Answer {
  readonly record: ResourceRecord;
  readonly additional: readonly ResourceRecord[];
}

export interface Reply {
  readonly rcode: Rcode;
  readonly authoritative: boolean;
  /**
   * Whether the response has the flag RA. It is set in the cases in which Consul would use its
   * recursors.
   */
  readonly recursionAvailable: boolean;
  readonly answers: readonly Answer[];
  readonly authority: readonly ResourceRecord[];
  /**
   * Records that do not belong to a single answer. The last ones are omitted if they do not fit.
   */
  readonly additional: readonly ResourceRecord[];
  readonly order: "random" | "fixed";
  /**
   * The maximum number of answers, on all transports. Omitting answers beyond this limit does not
   * set the TC flag.
   */
  readonly answerMax: number;
  /** Whether `udp_answer_limit` applies over UDP. */
  readonly usesUdpAnswerLimit: boolean;
}

export interface BuiltReply {
  readonly reply: Reply;
  /** Whether the reply is valid for as long as the catalog value is. */
  readonly reusable: boolean;
}

const DEFAULT_REPLY: Reply = {
  rcode: "NOERROR",
  authoritative: true,
  recursionAvailable: false,
  answers: [],
  authority: [],
  additional: [],
  order: "fixed",
  answerMax: Number.POSITIVE_INFINITY,
  usesUdpAnswerLimit: false,
};

export function reply(parts: Partial<Reply>): Reply {
  return { ...DEFAULT_REPLY, ...parts };
}

/** The reply for a foreign name if no recursor is configured, or if none had an answer. */
export const RECURSION_FAILED: Reply = reply({
  rcode: "SERVFAIL",
  authoritative: false,
  recursionAvailable: true,
});

export const toAnswer = (record: ResourceRecord): Answer => ({ record, additional: [] });

/** Resolves a name that is registered in place of an address. Returns no records if that fails. */
export type ResolveName = (name: Name) => Promise<readonly ResourceRecord[]>;

/** The settings and the SOA record for a reply. */
export interface Zone {
  readonly settings: DnsSettings;
  readonly config: RuntimeConfig;
  /** The domain in which the names of replies lie. */
  readonly domain: Name;
  readonly soa: RecordOf<"SOA">;
  readonly hasRecursors: boolean;
}

/**
 * Returns the zone of a domain, with its SOA record.
 *
 * @param domain of the names in replies
 * @param serial seconds since 1970
 */
export function zoneAt(settings: DnsSettings, domain: Name, serial: number): Zone {
  const { config, recursion } = settings;
  const soa = startOfAuthority(config, domain, serial);
  return { settings, config, domain, hasRecursors: recursion.recursors.length > 0, soa };
}

/** Whether this agent answers questions for the name. */
export function isInZone(name: Name, { settings: { domain, altDomain } }: Zone): boolean {
  return isWithin(name, domain) || (altDomain !== undefined && isWithin(name, altDomain));
}

/**
 * Returns a reply for a name that does not exist, or has no record of the requested type (RFC
 * 2308).
 */
export function negativeReply(rcode: "NXDOMAIN" | "NOERROR", zone: Zone): Reply {
  return reply({ rcode, authority: [zone.soa] });
}

export function isNegative({ answers, authority, additional }: Reply): boolean {
  const hasOnlySoa = authority.length === 1 && authority[0]?.type === "SOA";
  return answers.length + additional.length === 0 && hasOnlySoa;
}

function startOfAuthority(config: RuntimeConfig, domain: Name, serial: number): RecordOf<"SOA"> {
  const { refreshS, retryS, expireS, minTtlS } = config.dns.soa;
  return {
    name: domain,
    type: "SOA",
    ttlS: minTtlS,
    data: {
      primary: subdomainOf(domain, "ns") ?? domain,
      mailbox: subdomainOf(domain, "hostmaster") ?? domain,
      serial: serial >>> 0,
      refreshS,
      retryS,
      expireS,
      minTtlS,
    },
  };
}

/**
 * Prepends labels to a domain.
 *
 * @returns undefined if the name is too long or has an empty label
 */
export function subdomainOf(domain: Name, ...labels: readonly string[]): Name | undefined {
  const front = encodeName(labels.join("."));
  if (front === undefined || front.length - 1 + domain.length > NAME_MAX_BYTES) return undefined;
  const name = new Uint8Array(front.length - 1 + domain.length);
  name.set(front);
  name.set(domain, front.length - 1);
  return name;
}
