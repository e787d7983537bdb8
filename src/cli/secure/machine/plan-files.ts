/** Compares the files that a machine should have with those that it has. */
import { readOptionalBytes } from "../../../limits/index.ts";
import type { Disk } from "../../../platform/index.ts";
import type { MachineFiles } from "../machine-files.ts";
import { readRecord, type InstallRecord } from "./install-record.ts";
import { findOtherAgent, findOtherCertificates } from "./installed-files.ts";
import { sha256Of } from "./machine-connection.ts";
import type { FileChange } from "./requests.ts";
import { describeDifference, valuesOf } from "./settings-text.ts";

/** The file that `export -bootstrap` of 3.0.0 added. It is a standing order to create a cluster. */
const BOOTSTRAP_FILE = "bootstrap.hcl";
const STILL_REVOKED_FILE = "still-revoked.hcl";

export interface FilePlan {
  /** The configuration directory. */
  readonly target: string;
  readonly record: InstallRecord;
  readonly isComplete: boolean;
  /** The current text of each file that the install covers. */
  readonly before: ReadonlyMap<string, string>;
  /** The text that each will have. A file that only `before` has gets deleted. */
  readonly after: ReadonlyMap<string, string>;
  readonly changes: readonly FileChange[];
  readonly otherFiles: readonly string[];
  readonly refusals: readonly string[];
}

export async function planFiles(
  disk: Disk,
  target: string,
  { files, isComplete = false }: Omit<MachineFiles, "configDir">,
  isForced: boolean,
): Promise<FilePlan> {
  const record = await readRecord(disk, target);
  const recorded = await readFiles(disk, target, Object.keys(record.hashes));
  const replaced = await readFiles(disk, target, [...files.keys()]);
  const remaining = new Map([...(isComplete ? [] : recorded), ...files]);
  const revokedKeys = new Set([
    ...record.revokedKeys,
    ...valuesOf(new Map([...replaced, ...files]), "revoked_keys"),
    ...valuesOf(new Map([...recorded, ...replaced]), "revoked_keys").filter(isKeyId),
  ]);
  const after = new Map([...files, ...keepRevoked(revokedKeys, remaining)]);

  const before = new Map([
    ...(isComplete ? [...recorded, ...(await readBootstrapFile(disk, target))] : []),
    ...(await readFiles(disk, target, [...after.keys()])),
  ]);
  const paths = new Set([...after.keys(), ...before.keys()]);
  const changes = [...paths].flatMap(
    (path) => compareFile(record, path, before.get(path), after.get(path)) ?? [],
  );

  const otherFiles = ((await disk.list(target)) ?? [])
    .filter(({ name, kind }) => kind !== "directory" && !name.startsWith("."))
    .map(({ name }) => name)
    .filter((name) => !paths.has(name) && !recorded.has(name));
  const wrongMachine =
    (await findOtherAgent(disk, target, files)) ??
    (isForced ? undefined : await findOtherCertificates(disk, target, files));
  const edits = changes
    .filter(({ doubt }) => doubt === "edited" && !isForced)
    .map(
      ({ path }) =>
        `${target}/${path} was edited on this machine. Move the change to the secure directory, or discard it. Then pass -force.`,
    );
  return {
    target,
    record: { ...record, revokedKeys: [...revokedKeys].filter(isKeyId) },
    isComplete,
    before,
    after,
    changes,
    otherFiles,
    refusals: wrongMachine === undefined ? edits : [wrongMachine],
  };
}

/**
 * Returns whether the record has the new version of every file. It lacks an edit that the directory
 * has too, which the agent may not have loaded, and which would make the next change a conflict.
 */
export const isRecorded = ({ record: { hashes, isComplete }, after }: FilePlan): boolean =>
  !isComplete || [...after].every(([path, text]) => hashes[path]?.includes(sha256Of(text)));

/** Returns the text of those files that exist. */
export async function readFiles(
  disk: Disk,
  target: string,
  paths: readonly string[],
): Promise<ReadonlyMap<string, string>> {
  const files = new Map<string, string>();
  for (const path of paths) {
    // A byte order mark must stay, because the recorded hash of the file includes it.
    const bytes = await readOptionalBytes(disk, `${target}/${path}`);
    if (bytes !== undefined) files.set(path, Buffer.from(bytes).toString("utf8"));
  }
  return files;
}

const isKeyId = (text: string): boolean => /^[\da-f]{64}$/i.test(text);

/** Returns a file with the revoked keys that an outdated copy of the directory lacks, if any. */
function keepRevoked(
  revokedKeys: ReadonlySet<string>,
  remaining: ReadonlyMap<string, string>,
): ReadonlyMap<string, string> {
  const others = new Map([...remaining].filter(([path]) => path !== STILL_REVOKED_FILE));
  const listed = new Set(valuesOf(others, "revoked_keys"));
  const missing = [...revokedKeys].filter((key) => !listed.has(key)).toSorted();
  const text = `# Keys that an earlier install has revoked.\nrevoked_keys = ${JSON.stringify(missing)}\n`;
  return new Map(missing.length === 0 ? [] : [[STILL_REVOKED_FILE, text]]);
}

const readBootstrapFile = async (disk: Disk, target: string) =>
  [...(await readFiles(disk, target, [BOOTSTRAP_FILE]))].filter(([, text]) => isBootstrap(text));

const isBootstrap = (text: string): boolean => /^bootstrap_expect = \d+\n$/.test(text);

function compareFile(
  { hashes, isComplete }: InstallRecord,
  path: string,
  before: string | undefined,
  after: string | undefined,
): FileChange | undefined {
  if (before === after) return undefined;
  const difference = describeDifference(path, before, after);
  if (before === undefined) return { path, kind: "add", difference };

  const change = { path, kind: after === undefined ? "delete" : "replace", difference } as const;
  const known = Object.hasOwn(hashes, path) ? hashes[path] : undefined;
  if (known?.includes(sha256Of(before)) ?? (path === BOOTSTRAP_FILE && isBootstrap(before))) {
    return change;
  }
  return { ...change, doubt: known !== undefined || isComplete ? "edited" : "unrecorded" };
}
