/**
 * Refuses peers whose certificates have a key in `revoked_keys`, and closes their connections.
 *
 * The list names keys instead of certificates, because anyone can encode an ECDSA signature in
 * another way, which gives the certificate a new fingerprint.
 */
import { createHash, type X509Certificate } from "node:crypto";
import type { Duplex } from "node:stream";
import { RollcallError } from "../errors/index.ts";
import type { AdmitPeer } from "../platform/index.ts";

/** Returns how `revoked_keys` names a certificate's key: the SHA-256 hash of its DER form. */
export const publicKeyId = ({ publicKey }: X509Certificate): string =>
  createHash("sha256")
    .update(publicKey.export({ type: "spki", format: "der" }))
    .digest("hex");

export class RevokedKeys {
  #revoked: ReadonlySet<string>;
  /** The ID of each connected peer's key. */
  readonly #open = new Map<Duplex, string>();

  constructor(keyIds: readonly string[]) {
    this.#revoked = new Set(keyIds);
  }

  /**
   * Checks the peer of a new connection, and remembers its key until the connection closes.
   *
   * @throws {RollcallError} `net/dial` if the key is revoked
   */
  readonly admit: AdmitPeer = (stream, certificate) => {
    if (certificate === undefined) return;
    const keyId = publicKeyId(certificate);
    if (this.#revoked.has(keyId)) {
      throw new RollcallError("net/dial", `tls: the certificate's key ${keyId} is revoked`);
    }
    if (stream.destroyed) return;
    this.#open.set(stream, keyId);
    stream.once("close", () => this.#open.delete(stream));
  };

  /** Uses another list, and closes the connections of its keys. */
  replace(keyIds: readonly string[]): void {
    this.#revoked = new Set(keyIds);
    for (const [stream, keyId] of this.#open) if (this.#revoked.has(keyId)) stream.destroy();
  }
}
