/**
 * The files with the keys of encrypted backups. Each backup opens with either of two independent
 * keys, so that no single loss costs the backups:
 *
 *     operator/backup-key.txt    the servers' key, which their configuration has too
 *     authority/backup-key.txt   the recovery key, which goes offline with the CA's key
 *
 * Both are identity files of `age`, with the current key first and all earlier ones after it.
 */
import { dirname, join } from "node:path";
import { PEM_TEXT, readOptionalText } from "../../limits/index.ts";
import {
  agePublicKeyOf,
  createAgeSecretKey,
  NoAgeKeyError,
  type Platform,
} from "../../platform/index.ts";
import { decryptBackup } from "../../server/backup/index.ts";
import { Failure, prefixErrors, type CommandContext } from "../base/command.ts";
import { flag } from "../base/flags.ts";

const KEY_FILE = "backup-key.txt";
const SETTINGS_FILE = "backup-key.hcl";
export const OPERATOR_BACKUP_KEY = `operator/${KEY_FILE}`;
export const RECOVERY_BACKUP_KEY = `authority/${KEY_FILE}`;
/** The settings that every server of every datacenter needs, and that no client may get. */
export const BACKUP_KEY_SETTINGS = `server/${SETTINGS_FILE}`;

const SECRET_KEY = /AGE-SECRET-KEY-(?:PQ-)?1\w+/g;
const CONFIG_DIRS = ["/etc/rollcall.d", "/etc/consul.d", "/consul/config"];

/**
 * Creates both keys, and returns the text of their three files by their paths in the `secure`
 * directory. Write them in this order, so that no server uses a key that is stored nowhere else.
 *
 * @param earlier the present files, if the keys are rotated. Their keys are kept.
 */
export async function createBackupKeyFiles(
  { clock }: Pick<Platform, "clock">,
  earlier: ReadonlyMap<string, string> = new Map(),
): Promise<ReadonlyMap<string, string>> {
  const createKey = async (path: string) => {
    const secretKey = await createAgeSecretKey(clock);
    const publicKey = await agePublicKeyOf(clock, secretKey);
    const text = `# public key: ${publicKey}\n${secretKey}\n${earlier.get(path) ?? ""}`;
    return { secretKey, publicKey, text };
  };
  const recovery = await createKey(RECOVERY_BACKUP_KEY);
  const own = await createKey(OPERATOR_BACKUP_KEY);

  const settings = `# Encrypts the backups (docs/operate/backups.md#encryption).
backup {
  # A copy is in ${OPERATOR_BACKUP_KEY}.
  secret_key = "${own.secretKey}"
  # The secret key is in ${RECOVERY_BACKUP_KEY}.
  public_keys = ["${recovery.publicKey}"]
}
`;
  return new Map([
    [RECOVERY_BACKUP_KEY, recovery.text],
    [OPERATOR_BACKUP_KEY, own.text],
    [BACKUP_KEY_SETTINGS, settings],
  ]);
}

export const keyFileFlag = flag(
  "text",
  "key-file",
  `File with the secret key of an encrypted backup. Default: ${KEY_FILE} in the secure directory, or the key of the server on this machine.`,
);

export interface KeyPlaces {
  /** The only file to use. Without it, the keys are looked for in the usual places. */
  readonly keyFile?: string;
  /** The directory that `secure init` wrote. Default: `secure`. */
  readonly secureDir?: string;
}

/**
 * Returns a function that yields the snapshot archive in a file of either format. That function
 * throws a `Failure` with `name` and `advice` if no key opens the file.
 */
export function createDecrypter(
  context: Pick<CommandContext, "platform">,
  { name, advice, ...places }: KeyPlaces & Readonly<Record<"name" | "advice", string>>,
): (stored: AsyncIterable<Uint8Array>) => AsyncIterable<Uint8Array> {
  // The keys are read only once, because their file can be a pipe.
  let finding: ReturnType<typeof findBackupKeys> | undefined;
  const findKeys = () => (finding ??= findBackupKeys(context, places));
  return async function* (stored) {
    try {
      yield* decryptBackup(context.platform, stored, async () => (await findKeys()).keys);
    } catch (error) {
      if (!(error instanceof NoAgeKeyError)) throw error;
      const { files } = await findKeys();
      const problem =
        files.length === 0 ? "no key was found" : `no key in ${files.join(" or ")} opens it`;
      throw new Failure(`${name} is encrypted, and ${problem}. ${advice}`);
    }
  };
}

/**
 * Returns the secret keys that this user can read, and the files that have them.
 *
 * @throws {Failure} if `keyFile` is unreadable or has no valid key
 */
async function findBackupKeys(
  { platform }: Pick<CommandContext, "platform">,
  { keyFile = "", secureDir = "secure" }: KeyPlaces,
): Promise<Readonly<Record<"keys" | "files", readonly string[]>>> {
  const readKeys = async (path: string): Promise<string[]> => {
    const text = (await readOptionalText(platform.disk, path, PEM_TEXT)) ?? "";
    const valid: string[] = [];
    for (const key of text.match(SECRET_KEY) ?? []) {
      if ((await agePublicKeyOf(platform.clock, key)) !== undefined) valid.push(key);
    }
    return valid;
  };

  if (keyFile !== "") {
    const keys = await prefixErrors("Error reading the key file", readKeys(keyFile));
    if (keys.length > 0) return { keys, files: [keyFile] };
    // The value is not repeated, because it may be the key itself.
    throw new Failure("-key-file must name a file that has a valid key (AGE-SECRET-KEY-1…)");
  }

  // `environment.sh` points to the certificates in `operator/`, wherever the directory is now.
  const caFile = platform.host.env("CONSUL_CACERT") ?? "";
  const paths = [
    ...(caFile === "" ? [] : [join(dirname(caFile), KEY_FILE)]),
    ...[OPERATOR_BACKUP_KEY, RECOVERY_BACKUP_KEY].map((path) => join(secureDir, path)),
    ...CONFIG_DIRS.map((directory) => join(directory, SETTINGS_FILE)),
  ];
  const [keys, files]: [string[], string[]] = [[], []];
  for (const path of paths) {
    const found = await readKeys(path).catch(() => []);
    keys.push(...found);
    if (found.length > 0) files.push(path);
  }
  return { keys, files };
}
