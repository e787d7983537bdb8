/**
 * The encryption keys of a cluster (memberlist: keyring.go). Messages are encrypted with the first
 * key, the primary, and decrypted with any. To rotate: install the new key on every member, then
 * use it, then remove the old one.
 */
import { refused } from "../errors/index.ts";
import { gossipKey, type GossipKey } from "./wire/index.ts";

export class Keyring {
  #keys: readonly GossipKey[] = [];

  /**
   * Creates a keyring whose primary key is the first of `keys`.
   *
   * @throws {RollcallError} `wire/malformed` for a key that does not have 16, 24 or 32 bytes
   */
  constructor(keys: readonly Uint8Array[] = []) {
    for (const key of keys) this.install(key);
  }

  /**
   * The installed keys, the primary key first. Each change replaces the array, and does not modify
   * it.
   */
  get keys(): readonly GossipKey[] {
    return this.#keys;
  }

  /**
   * Adds a key; the first becomes the primary. An installed key is ignored.
   *
   * @throws {RollcallError} as the constructor
   */
  install(bytes: Uint8Array): void {
    const key = gossipKey(bytes.slice());
    if (this.#find(bytes) === undefined) this.#keys = [...this.#keys, key];
  }

  /**
   * Makes an installed key the primary.
   *
   * @throws {RollcallError} `request/refused`
   */
  use(bytes: Uint8Array): void {
    const key = this.#find(bytes);
    if (key === undefined) {
      throw refused("Requested key is not in the keyring");
    }
    this.#keys = [key, ...this.#keys.filter((other) => other !== key)];
  }

  /**
   * Removes a key; an unknown one is ignored.
   *
   * @throws {RollcallError} `request/refused` for the primary
   */
  remove(bytes: Uint8Array): void {
    const key = this.#find(bytes);
    if (key === undefined) return;
    if (key === this.#keys[0]) {
      throw refused("Removing the primary key is not allowed");
    }
    this.#keys = this.#keys.filter((other) => other !== key);
  }

  #find(bytes: Uint8Array): GossipKey | undefined {
    return this.#keys.find((key) => Buffer.compare(key.bytes, bytes) === 0);
  }
}
