/** Caches parsed queries by their packet, without its ID. */
import type { Steps } from "../collections/index.ts";
import { SizedCache } from "../platform/index.ts";

export const QUERIES_MAX = 8192;
/** The size of the largest packet that is cached. Larger ones have options that rarely repeat. */
const PACKET_MAX_BYTES = 160;
const ID_BYTES = 2;

interface Entry<T> {
  readonly packet: Uint8Array;
  readonly value: T;
}

export class QueryCache<T> {
  readonly #byHash = new SizedCache<Entry<T>, number>(QUERIES_MAX);

  get(packet: Uint8Array): T | undefined {
    if (packet.length > PACKET_MAX_BYTES) return undefined;
    const entry = this.#byHash.get(hashQuery(packet));
    return entry !== undefined && isSameQuery(entry.packet, packet) ? entry.value : undefined;
  }

  /** Caches a value for a copy of the query packet. It replaces an entry with the same hash. */
  set(packet: Uint8Array, value: T): void {
    if (packet.length > PACKET_MAX_BYTES) return;
    this.#byHash.set(hashQuery(packet), { packet: packet.slice(), value });
  }

  /** Drops the queries that were not repeated since the previous sweep. */
  sweep(): Steps {
    return this.#byHash.sweep();
  }

  clear(): void {
    this.#byHash.clear();
  }
}

/** Returns the 32-bit FNV-1a hash of a packet without its ID. */
function hashQuery(packet: Uint8Array): number {
  let hash = 0x811c9dc5;
  for (let i = ID_BYTES; i < packet.length; i++) {
    hash = Math.imul(hash ^ (packet[i] ?? 0), 0x01000193);
  }
  return hash | 0;
}

function isSameQuery(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  for (let i = ID_BYTES; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}
