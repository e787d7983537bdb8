/** Encrypts and decrypts the backups of a server with the keys in its configuration. */
import type { RuntimeConfig } from "../../config/index.ts";
import { refused } from "../../errors/index.ts";
import {
  agePublicKeyOf,
  createAgeSecretKey,
  encryptAge,
  type Platform,
} from "../../platform/index.ts";
import { decryptBackup } from "./decrypt-backup.ts";

export type BackupKeys = Pick<
  RuntimeConfig["backup"],
  "secretKey" | "publicKeys" | "shouldEncrypt"
>;

export class BackupCipher {
  readonly isEncrypting: boolean;
  readonly #platform: Pick<Platform, "clock" | "scheduler">;
  readonly #keys: BackupKeys;
  #temporaryKey: Promise<string> | undefined;

  constructor(platform: Pick<Platform, "clock" | "scheduler">, keys: BackupKeys) {
    this.#platform = platform;
    this.#keys = keys;
    this.isEncrypting = keys.shouldEncrypt && (keys.secretKey !== "" || keys.publicKeys.length > 0);
  }

  /** Yields the bytes to store for an archive. */
  async *encrypt(archive: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
    if (!this.isEncrypting) return yield* archive;
    const own = await agePublicKeyOf(this.#platform.clock, await this.#readSecretKey());
    if (own === undefined) throw refused("backup.secret_key is invalid");
    yield* encryptAge(this.#platform, archive, [own, ...this.#keys.publicKeys]);
  }

  /** See `decryptBackup`. */
  decrypt(stored: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
    return decryptBackup(this.#platform, stored, async () => [await this.#readSecretKey()]);
  }

  /**
   * A server that has only public keys could not verify what it has written. So it adds a key that
   * exists only in the memory of this process.
   */
  async #readSecretKey(): Promise<string> {
    return (
      this.#keys.secretKey || (this.#temporaryKey ??= createAgeSecretKey(this.#platform.clock))
    );
  }
}
