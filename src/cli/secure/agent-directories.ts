/** Reads the directories of single agents, within the directory of `rollcall secure init`. */
import type { Disk } from "../../platform/index.ts";
import { Failure } from "../base/command.ts";
import { readDirectory, type AgentDirectory } from "./directory/index.ts";

export {
  addAgentDirectory,
  AWAITS_TOKENS,
  parseConfig,
  readAgentDirectory,
  type AgentDirectory,
} from "./directory/index.ts";

export const readAgentDirectories = async (
  disk: Disk,
  root: string,
): Promise<readonly AgentDirectory[]> => (await readDirectory(disk, root)).directories;

export const clientsDirectoryOf = (nodes: string): string => nodes.replace(/nodes$/, "client");

/** Returns the name of the datacenter that stores the tokens, or "" if no file names one. */
export function primaryDatacenterOf(directories: readonly AgentDirectory[]): string {
  const first = directories.find(({ setting }) => setting("datacenter") !== "");
  return first?.setting("primary_datacenter").toLowerCase() || (first?.datacenter ?? "");
}

/**
 * Checks that all agents have the same gossip key.
 *
 * @throws {Failure} if a rotation of the key has changed only some of the files
 */
export function requireOneGossipKey(directories: readonly AgentDirectory[]): void {
  const [first, ...others] = directories.filter(({ setting }) => setting("encrypt") !== "");
  const other = others.find(({ setting }) => setting("encrypt") !== first?.setting("encrypt"));
  if (first === undefined || other === undefined) return;
  throw new Failure(
    `${first.path} and ${other.path} have different encrypt values. Use the key shown by rollcall keyring -list-primary in all files.`,
  );
}
