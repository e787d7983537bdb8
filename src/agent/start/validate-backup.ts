/** Validates the keys that encrypt backups. An error never repeats a key, which may be secret. */
import { UNUSED_BUCKET_TEXT, isBucketUnused, type RuntimeConfig } from "../../config/index.ts";
import { invalidConfig } from "../../errors/index.ts";
import { agePublicKeyOf, isAgePublicKey, type Clock } from "../../platform/index.ts";

/**
 * Returns a warning if the server would not use its bucket.
 *
 * @throws {RollcallError} `config/invalid`
 */
export async function requireValidBackupKeys(
  clock: Clock,
  { backup, dataDir }: RuntimeConfig,
): Promise<readonly string[]> {
  if (backup.secretKey !== "" && (await agePublicKeyOf(clock, backup.secretKey)) === undefined) {
    throw invalidConfig("backup.secret_key is not a valid secret key of age (AGE-SECRET-KEY-1…)");
  }
  for (const [at, key] of backup.publicKeys.entries()) {
    if (await isAgePublicKey(clock, key)) continue;
    throw invalidConfig(`backup.public_keys[${at}] is not a valid public key of age (age1…)`);
  }

  if (!isBucketUnused(backup)) return [];
  if (dataDir === "") throw invalidConfig(UNUSED_BUCKET_TEXT);
  return [UNUSED_BUCKET_TEXT];
}
