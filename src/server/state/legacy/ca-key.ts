/** The ID under which Consul 1.8 stored the key of the built-in certificate authority. */
import { hashCaSettings, type CaKeySource, type OpaqueRecord } from "../../../model/index.ts";
import { getRecord, getText } from "../opaque-record.ts";
import type { WriteTx } from "../write-tx.ts";

/** Returns the earlier ID of a key. It does not depend on the key's type and size. */
export const legacyProviderIdOf = (
  { privateKey, rootCert }: CaKeySource,
  isPrimary: boolean,
): string => hashCaSettings([privateKey, rootCert, isPrimary]);

/**
 * Returns whether a command that sets the roots comes from a leader with the earlier IDs: a leader
 * stores the key under the ID of its version before it sets the roots.
 */
export function hasLegacyKey(tx: WriteTx, config: OpaqueRecord): boolean {
  const settings = getRecord(config, "Config");
  const key = {
    privateKey: getText(settings, "PrivateKey"),
    rootCert: getText(settings, "RootCert"),
  };
  return [true, false].some(
    (isPrimary) => tx.tables.caProviderStates.get(legacyProviderIdOf(key, isPrimary)) !== undefined,
  );
}
