/**
 * The Unix socket on which an agent tells whether a change of its files would need a restart. It
 * receives a line of JSON with the changed files, and answers with the keys, or with null if it
 * can't load the result.
 *
 * It lies beside the reload socket, which can't serve: version 3.0.0 takes any request there for a
 * reload.
 */
import type { Duplex } from "node:stream";
import { keysNeedingRestart, loadConfig, type LoadedConfig } from "../../config/index.ts";
import { deadlineSignal, overlayDisk, type Platform } from "../../platform/index.ts";
import { readLines } from "../base/read-lines.ts";

/** The new text of files by their absolute paths. A file with null is deleted. */
type ChangedFiles = Readonly<Record<string, string | null>>;

const TIMEOUT_MS = 30_000;

export const planSocketOf = (reloadSocket: string): string => `${reloadSocket}-plan`;

const readLine = async (stream: Duplex): Promise<string> =>
  (await readLines(stream).next()).value ?? "";

/** @param started the configuration that the agent has loaded with the flags in `argv` */
export async function answerPlan(
  stream: Duplex,
  { platform, argv }: Readonly<{ platform: Platform; argv: readonly string[] }>,
  started: LoadedConfig,
): Promise<void> {
  let keys: readonly string[] | null = null;
  try {
    const value = await readLine(stream);
    const changed = overlayDisk(platform.disk);
    for (const [path, text] of Object.entries(JSON.parse(value) as ChangedFiles)) {
      await (text === null ? changed.remove(path) : changed.replace(path, Buffer.from(text)));
    }
    const next = await loadConfig({ argv, platform: { ...platform, disk: changed } });
    keys = keysNeedingRestart(started, next).filter(
      (key) => !isOnlyForFirstStart(key, started, next),
    );
  } catch {
    // `validate` reports the error.
  }
  stream.end(`${JSON.stringify(keys)}\n`);
}

/** Returns whether a restart would ignore the key too. The keyring file overrides `encrypt`. */
function isOnlyForFirstStart(key: string, ...loaded: readonly LoadedConfig[]): boolean {
  if (key !== "encrypt") return key === "bootstrap_expect";
  return loaded.every(
    ({ config: { gossip } }) => gossip.encrypt !== "" && !gossip.disableKeyringFile,
  );
}

/** Returns the keys that would need a restart, or undefined if the agent doesn't tell. */
export async function askRestartKeys(
  { clock, network }: Platform,
  reloadSocket: string,
  files: ChangedFiles,
): Promise<readonly string[] | undefined> {
  using deadline = deadlineSignal(clock, TIMEOUT_MS);
  const { signal } = deadline;
  let stream: Duplex | undefined;
  signal.addEventListener("abort", () => stream?.destroy());
  try {
    stream = await network.connect({ path: planSocketOf(reloadSocket) }, { signal });
    stream.write(`${JSON.stringify(files)}\n`);
    const value = await readLine(stream);
    // The keys get printed on the operator's terminal.
    return (JSON.parse(value) as readonly string[] | null)?.map((key) => encodeURIComponent(key));
  } catch {
    return undefined;
  } finally {
    stream?.destroy();
  }
}
