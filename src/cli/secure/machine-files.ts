/**
 * The files of one machine as a JSON document, which `rollcall secure export` prints and `rollcall
 * secure install` reads. A document that was cut off on its way is invalid.
 *
 *     {"ConfigDir": "/etc/rollcall.d", "Files": {"agent.hcl": "…", "tls/key.pem": "…"}}
 */
import { bool, jsonDecoder, map, struct, text } from "../../model/index.ts";
import { Failure } from "../base/command.ts";

export interface MachineFiles {
  /** The directory of the configuration on the machine. */
  readonly configDir: string;
  /** The content of each file, by its path within that directory. */
  readonly files: ReadonlyMap<string, string>;
  /**
   * Whether these are all files of the machine, so that those that were installed earlier and are
   * missing here get deleted. An export of only the certificates is not complete.
   */
  readonly isComplete?: boolean;
}

const decodeDocument = jsonDecoder(
  struct("MachineFiles", { ConfigDir: text(), Files: map(text()), Complete: bool() }),
  { unknown: "ignore" },
);

export const encodeMachineFiles = ({ configDir, files, isComplete }: MachineFiles): string =>
  `${JSON.stringify({ ConfigDir: configDir, Files: Object.fromEntries(files), Complete: isComplete })}\n`;

/**
 * Parses the output of `encodeMachineFiles`.
 *
 * @throws {Failure} if it is incomplete, or if a path leads out of the directory
 */
export function decodeMachineFiles(json: string): MachineFiles {
  const document = tryDecoding(json);
  const files = new Map(Object.entries(document?.Files ?? {}));
  if (document === undefined || document.ConfigDir === "" || files.size === 0) {
    throw new Failure(
      "The input is not the complete output of rollcall secure export. Nothing was installed.",
    );
  }
  requireInsidePaths([...files.keys()]);
  return { configDir: document.ConfigDir, files, isComplete: document.Complete };
}

export const isInsidePath = (path: string): boolean =>
  path.split(/[/\\]/).every((part) => part !== "" && !part.startsWith("."));

/** @throws {Failure} if a path leads out of the configuration directory, or to a hidden file */
export function requireInsidePaths(paths: readonly string[]): void {
  const outside = paths.find((path) => !isInsidePath(path));
  if (outside === undefined) return;
  throw new Failure(`Invalid path ${JSON.stringify(outside)}. Nothing was installed.`);
}

function tryDecoding(json: string): ReturnType<typeof decodeDocument> | undefined {
  try {
    return decodeDocument(json);
  } catch {
    // The message of the decoder could quote a secret.
    return undefined;
  }
}
