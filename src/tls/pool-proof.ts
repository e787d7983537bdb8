/**
 * Recognizes the members of an encrypted gossip pool before a TLS handshake. Their connections need
 * no limits on the cost of the handshake, because a holder of the gossip key can already remove
 * servers from the cluster (SECURITY.md).
 *
 * The address of a member is no proof: each program on its machine connects from it, and one
 * hostile certificate can cause an election. So an agent offers a hash of the gossip key as a
 * protocol (ALPN) in its ClientHello. Servers that do not know it ignore it.
 */
import { createHmac } from "node:crypto";
import type { Duplex } from "node:stream";
import { asksForName } from "./first-record.ts";

/** The LAN pool of this agent. */
export interface GossipPool {
  /** The IP address that this agent advertises. */
  readonly host: string;
  /** Returns the primary key first; none if the pool is not encrypted. */
  keys(): readonly Uint8Array[];
  /**
   * Returns the RPC addresses of the live servers. Another program can listen there only between a
   * crash and its detection.
   */
  serverAddresses(): readonly string[];
}

/**
 * The length of the period to which a proof belongs. A proof is valid in its own period and the two
 * next to it. If clocks differ by more, the limits apply.
 */
const PERIOD_MS = 60_000;

/**
 * Returns the proof that the sender of a ClientHello has the gossip key. A ClientHello is not
 * encrypted, so the proof covers both IP addresses and the time. A host that reads it cannot use it
 * from its own address, or when it later gets the member's address.
 */
export function poolProofOf(key: Uint8Array, from: string, to: string, wallMs: number): string {
  const text = `TLS from ${from} to ${to} in period ${Math.floor(wallMs / PERIOD_MS)}`;
  return `rollcall/${createHmac("sha256", key).update(text).digest("base64url")}`;
}

/**
 * Returns whether the received ClientHello, which stays unread, has a recent proof for one of the
 * pool's keys.
 */
export function hasPoolProof(
  pool: GossipPool,
  stream: Duplex,
  from: string,
  wallMs: number,
): boolean {
  const times = [wallMs, wallMs - PERIOD_MS, wallMs + PERIOD_MS];
  return pool
    .keys()
    .some((key) => times.some((at) => asksForName(stream, poolProofOf(key, from, pool.host, at))));
}
