/**
 * Refuses peers whose certificates have a key in `revoked_keys`, and closes their connections.
 *
 * The list names keys instead of certificates, because anyone can encode an ECDSA signature in
 * another way, which gives the certificate a new fingerprint.
 */
import { createHash, type X509Certificate } from "node:crypto";
import type { Duplex } from "node:stream";
import { RollcallError } from "../errors/index.ts";
import type { TlsPeer } from "../platform/index.ts";

/** Returns how `revoked_keys` names a certificate's key: the SHA-256 hash of its DER form. */
export const publicKeyId = ({ publicKey }: X509Certificate): string =>
  createHash("sha256")
    .update(publicKey.export({ type: "spki", format: "der" }))
    .digest("hex");

interface OpenConnection {
  readonly keyIds: readonly string[];
  readonly isResumed: boolean;
}

export class RevokedKeys {
  #revoked: ReadonlySet<string>;
  readonly #open = new Map<Duplex, OpenConnection>();

  constructor(keyIds: readonly string[]) {
    this.#revoked = new Set(keyIds);
  }

  /**
   * Checks the peer of a new connection, and remembers its keys until the connection closes.
   *
   * @throws {RollcallError} `net/dial` if its key or an issuer's is revoked
   */
  readonly admit = ({ stream, certificates, isResumed }: TlsPeer): void => {
    const keyIds = certificates.map(publicKeyId);
    const revoked = keyIds.find((id) => this.#revoked.has(id));
    if (revoked !== undefined) {
      throw new RollcallError("net/dial", `tls: the certificate's key ${revoked} is revoked`);
    }
    if (keyIds.length === 0 || stream.destroyed) return;
    this.#open.set(stream, { keyIds, isResumed });
    stream.once("close", () => this.#open.delete(stream));
  };

  /** Uses another list, and closes the connections that it may concern. */
  replace(keyIds: readonly string[]): void {
    const added = new Set(keyIds.filter((id) => !this.#revoked.has(id)));
    this.#revoked = new Set(keyIds);
    if (added.size === 0) return;
    for (const [stream, connection] of this.#open) {
      // A resumed session doesn't show the issuers of its certificate. The peer can't resume it
      // again, because each reload creates new keys for session tickets.
      if (connection.isResumed || connection.keyIds.some((id) => added.has(id))) stream.destroy();
    }
  }
}
