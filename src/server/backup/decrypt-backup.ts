/** Turns a stored backup of either format into a snapshot archive. */
import { AGE_MAGIC, decryptAge, type Platform } from "../../platform/index.ts";
import { ByteSource } from "../snapshot/index.ts";

/**
 * Yields the archive in a backup. The content decides whether it is decrypted, not the name.
 *
 * @param findKeys returns the secret keys to try. It is called only for an encrypted backup.
 * @throws see `decryptAge`
 */
export async function* decryptBackup(
  platform: Pick<Platform, "clock" | "scheduler">,
  stored: AsyncIterable<Uint8Array>,
  findKeys: () => Promise<readonly string[]>,
): AsyncGenerator<Uint8Array, void> {
  const source = new ByteSource(stored);
  try {
    const head = await source.readUpTo(AGE_MAGIC.length);
    const all = source.readRest(head);
    const isEncrypted = Buffer.from(head).toString("latin1") === AGE_MAGIC;
    yield* isEncrypted ? decryptAge(platform, all, await findKeys()) : all;
  } finally {
    await source.close();
  }
}
