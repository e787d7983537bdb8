/**
 * Options for wrapping outgoing messages and unwrapping incoming ones: keys, label and compression.
 *
 * Messages are encrypted with the primary key, or with another one for a member that does not have
 * it. memberlist uses only the primary key, so that the pool splits if a key is used before all
 * members have it.
 */
import { hostPort, type Instant, type IpAddress, type Random } from "../platform/index.ts";
import {
  ENCRYPTION_BYTES_MAX,
  NONCE_BYTES,
  type GossipKey,
  type UnwrapOptions,
  type WrapOptions,
} from "./wire/index.ts";
import type { GossipOptions } from "./gossip-options.ts";

const LABEL_HEADER_BYTES = 2;
/**
 * The bytes that encryption adds. We send version 1, which memberlist 0.2 and later can decrypt.
 */
const ENCRYPTION_BYTES = ENCRYPTION_BYTES_MAX[1];
/** The size from which a stream is compressed. Shorter messages do not get smaller. */
const COMPRESS_FROM_BYTES = 100;
/**
 * The time for which messages to a member use another key than the primary one. Afterwards the
 * member may have the primary key. If not, the next ping over TCP shows that.
 */
const OTHER_KEY_MS = 60_000;
const OTHER_KEYS_MAX = 1024;

interface OtherKey {
  readonly key: GossipKey;
  /** The primary key of this node, which the member does not have. */
  readonly primary: GossipKey | undefined;
  readonly since: Instant;
}

type WrapPolicyOptions = Pick<GossipOptions, "keyring" | "verification" | "label" | "profile"> & {
  readonly platform: Pick<GossipOptions["platform"], "clock">;
};

export class WrapPolicy {
  readonly #options: WrapPolicyOptions;
  readonly #random: Random;
  readonly #label: Uint8Array;
  /** The keys that single members use in place of our primary key, by the address of the member. */
  readonly #otherKeys = new Map<string, OtherKey>();

  constructor(options: WrapPolicyOptions, random: Random) {
    this.#options = options;
    this.#random = random;
    this.#label = Buffer.from(options.label ?? "");
  }

  forIncoming(): UnwrapOptions {
    const { keyring, verification } = this.#options;
    const verifyIncoming = verification?.().verifyIncoming ?? true;
    return { keys: keyring?.keys ?? [], verifyIncoming, label: this.#label };
  }

  /**
   * Returns the options for wrapping a packet. Packets are not compressed: they fit into a frame,
   * and compression would take most of the CPU time of gossip.
   */
  forPacket(to: IpAddress): Omit<WrapOptions, "crc"> {
    return this.#optionsFor(this.keyFor(to), false);
  }

  /**
   * Returns the options for wrapping a stream.
   *
   * @param sizeBytes size of the message: a compressed stream stays compressed even if it is larger
   */
  forStream(key: GossipKey | undefined, sizeBytes: number): Omit<WrapOptions, "crc"> {
    const { compression } = this.#options.profile;
    return this.#optionsFor(key, compression === "lzw" && sizeBytes >= COMPRESS_FROM_BYTES);
  }

  /**
   * Returns the key for messages to a member: the primary key, unless the member does not have it.
   */
  keyFor(to: IpAddress): GossipKey | undefined {
    const { primary } = this;
    if (this.#otherKeys.size === 0) return primary;
    const address = hostPort(to);
    const other = this.#otherKeys.get(address);
    if (other === undefined) return primary;
    const { keyring, platform } = this.#options;
    const isValid =
      other.primary === primary &&
      keyring?.keys.includes(other.key) === true &&
      platform.clock.now() - other.since < OTHER_KEY_MS;
    if (isValid) return other.key;
    this.#otherKeys.delete(address);
    return primary;
  }

  /**
   * Encrypts messages to a member with `key` for some time, because it does not have the primary
   * key.
   */
  useOtherKey(to: IpAddress, key: GossipKey): void {
    if (this.#otherKeys.size >= OTHER_KEYS_MAX) this.#otherKeys.clear();
    const since = this.#options.platform.clock.now();
    this.#otherKeys.set(hostPort(to), { key, primary: this.primary, since });
  }

  /** The key that encrypts outgoing messages. Undefined if they are not encrypted. */
  get primary(): GossipKey | undefined {
    const { keyring, verification } = this.#options;
    return (verification?.().verifyOutgoing ?? true) ? keyring?.keys[0] : undefined;
  }

  #optionsFor(key: GossipKey | undefined, compress: boolean): Omit<WrapOptions, "crc"> {
    return {
      compress,
      ...(key && { encryption: { key, nonce: this.#random.bytes(NONCE_BYTES) } }),
      label: this.#label,
    };
  }

  /** Maximum number of bytes that wrapping adds to a packet. */
  get overheadBytes(): number {
    const isEncrypted = this.primary !== undefined;
    const labelBytes = this.#label.length > 0 ? LABEL_HEADER_BYTES + this.#label.length : 0;
    return labelBytes + (isEncrypted ? ENCRYPTION_BYTES : 0);
  }
}
