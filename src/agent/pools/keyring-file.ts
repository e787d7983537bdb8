/**
 * The encryption keys of a gossip pool: the keyring file in the data directory, or the configured
 * key.
 */
import { dirname, join } from "node:path";
import type { RuntimeConfig } from "../../config/index.ts";
import { invalidConfig, messageOf } from "../../errors/index.ts";
import { Keyring } from "../../gossip/index.ts";
import { decodeBase64 } from "../../encoding/go/index.ts";
import { sameBytes } from "../../model/index.ts";
import { parseSecretFile, withChecksum, type Disk, type Logger } from "../../platform/index.ts";
import { ExpectedFile } from "../identity/expected-file.ts";

const KEYRING_FILES = { lan: "local.keyring", wan: "remote.keyring" } as const;
/**
 * The name of a copy of the first keyring file. The copy exists until the agent has found another
 * member, which shows that the key is right.
 */
const UNCONFIRMED_FILE = "unconfirmed.keyring";
const KEYRING_FILE_MODE = 0o600;

type PoolName = keyof typeof KEYRING_FILES;
interface PoolKeys {
  readonly keyring?: Keyring;
  readonly keyringFile?: string;
  readonly keyAdvice?: string;
}

/**
 * Returns the keys of the pool's keyring file, or the configured key. An existing file overrides
 * the configuration, because keys may have been rotated since.
 *
 * @returns no keyring if the pool is not encrypted; `isNew` if the file does not exist yet
 * @throws {RollcallError} `config/invalid` for invalid keys, or if a lost file would end the
 *   encryption; `disk/failed`
 */
export async function readKeyring(
  disk: Disk,
  logger: Logger,
  { dataDir, autoConfig, gossip: { encrypt, disableKeyringFile } }: RuntimeConfig,
  pool: PoolName,
): Promise<PoolKeys & { readonly isNew?: boolean }> {
  const configured = (): Keyring => createKeyring([encrypt]);
  if (disableKeyringFile || dataDir === "") return encrypt === "" ? {} : { keyring: configured() };
  const keyringFile = join(dataDir, "serf", KEYRING_FILES[pool]);
  const content = await disk.read(keyringFile);
  if (content === undefined) {
    const expected = new ExpectedFile(disk, dataDir, keyringFile);
    if (await expected.hasExisted()) {
      // With `auto_config`, an empty `encrypt` is no error, because the key comes from the servers
      // after the configuration has been validated.
      if (encrypt === "" && !autoConfig.isEnabled) {
        throw invalidConfig(
          `the keyring file ${keyringFile} is missing. Set encrypt to the cluster's primary key. To run without encryption, delete ${expected.marker}`,
        );
      }
      logger.warn("The keyring file is missing; only encrypt applies", { file: keyringFile });
    }
    return encrypt === "" ? {} : { keyring: configured(), keyringFile, isNew: true };
  }
  const keys = parseKeyringFile(content, keyringFile);
  const stored = { keyring: createKeyring(keys), keyringFile };
  // The texts of one key can differ in line breaks.
  const isConfigured = (key: string) => sameBytes(decodeBase64(key), decodeBase64(encrypt));
  if (encrypt === "" || keys.some(isConfigured)) return stored;
  const keyAdvice = `The key in encrypt is not in ${keyringFile}, which overrides it. To use that key, delete the file and restart the agent`;
  logger.warn("keyring doesn't include key provided with -encrypt, using keyring", {
    keyring: pool.toUpperCase(),
    advice: keyAdvice,
  });
  return { ...stored, keyAdvice };
}

/**
 * Deletes the keyring files of an agent that has never found another member, if `encrypt` has
 * changed since. Files that `keyring` has changed are kept. Call it before `openKeyring`.
 *
 * @returns a function to call when the agent finds another member
 */
export async function discardUnconfirmedKey(
  disk: Disk,
  logger: Logger,
  { dataDir, gossip: { encrypt, disableKeyringFile } }: RuntimeConfig,
): Promise<() => void> {
  if (disableKeyringFile || dataDir === "") return () => {};
  const directory = join(dataDir, "serf");
  const marker = join(directory, UNCONFIRMED_FILE);
  const paths = Object.values(KEYRING_FILES).map((name) => join(directory, name));
  const [first, ...contents] = await Promise.all([marker, ...paths].map((path) => disk.read(path)));
  const isUnchanged = contents.every(
    (content) => content === undefined || (first !== undefined && sameBytes(content, first)),
  );
  const configured = initialContent(encrypt);
  const isNewKey =
    encrypt !== "" && isUnchanged && (first === undefined || !sameBytes(first, configured));
  if (isNewKey) {
    if (first !== undefined) {
      logger.info("Using the changed key in encrypt: the agent has never joined with the old one");
    }
    for (const path of paths) await disk.remove(path);
    await disk.makeDirectory(directory);
    await disk.replace(marker, configured, { mode: KEYRING_FILE_MODE });
  }
  let hasMarker = isNewKey || first !== undefined;
  return () => {
    if (!hasMarker) return;
    hasMarker = false;
    disk
      .remove(marker)
      .catch((error: unknown) =>
        logger.warn("Could not delete a file", { error: messageOf(error) }),
      );
  };
}

/**
 * Returns the content of a keyring file with one key. Consul's format is a JSON list of base64
 * strings, with the primary key first.
 */
const initialContent = (key: string): Uint8Array => withChecksum(JSON.stringify([key]));

/**
 * Reads the keys of a pool as `readKeyring` does, and creates a missing keyring file with the
 * configured key.
 */
export async function openKeyring(
  disk: Disk,
  logger: Logger,
  config: RuntimeConfig,
  pool: PoolName,
): Promise<PoolKeys> {
  const { isNew = false, ...keys } = await readKeyring(disk, logger, config, pool);
  if (isNew && keys.keyringFile !== undefined) {
    await disk.makeDirectory(dirname(keys.keyringFile));
    await disk.replace(keys.keyringFile, initialContent(config.gossip.encrypt), {
      mode: KEYRING_FILE_MODE,
    });
  }
  if (keys.keyringFile !== undefined) {
    await new ExpectedFile(disk, config.dataDir, keys.keyringFile).record(logger);
  }
  return keys;
}

function parseKeyringFile(bytes: Uint8Array, file: string): readonly string[] {
  const advice = "Delete the file and set encrypt to the cluster's primary key";
  let keys: unknown;
  try {
    keys = parseSecretFile(bytes);
  } catch (error) {
    throw invalidConfig(`error unmarshalling keyring file ${file}: ${messageOf(error)}. ${advice}`);
  }
  if (!Array.isArray(keys) || keys.some((key) => typeof key !== "string")) {
    throw invalidConfig(
      `error unmarshalling keyring file ${file}: not a list of strings. ${advice}`,
    );
  }
  if (keys.length === 0) throw invalidConfig(`no keys in keyring file ${file}. ${advice}`);
  return keys as string[];
}

function createKeyring(keys: readonly string[]): Keyring {
  try {
    return new Keyring(keys.map((key) => decodeBase64(key)));
  } catch (error) {
    throw invalidConfig(`Failed to configure keyring: Invalid key: ${messageOf(error)}`);
  }
}
