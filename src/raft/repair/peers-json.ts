/**
 * Disaster recovery with `raft/peers.json`: an operator lists the servers of a cluster that has
 * lost its quorum.
 *
 *     raft protocol 3    [{"id": "<node id>", "address": "10.0.0.1:8300", "non_voter": false}]
 *     2 and before       ["10.0.0.1:8300"]
 *
 * Early versions of Consul stored the current peers in a file of that name. If `peers.info` does
 * not exist, the file is from such a version, and is deleted without being applied.
 */
import { messageOf } from "../../errors/index.ts";
import { readOptionalBytes, readOptionalText } from "../../limits/index.ts";
import type { Disk, Logger } from "../../platform/index.ts";
import { checkConfiguration, type Configuration, type Server } from "../core/configuration.ts";

const INFO = `\
With peers.json in this directory, a cluster that has lost its quorum can be recovered. While this file (peers.info)
exists, a starting server replaces its Raft configuration by the servers in peers.json, and then deletes peers.json.
Use it only if so many servers are permanently lost that no leader can be elected: stop all remaining servers, put
the same peers.json on each of them, and start them again.

Raft protocol 3:
  [{"id": "<node id>", "address": "10.0.0.1:8300", "non_voter": false}]
Raft protocol 2 and earlier:
  ["10.0.0.1:8300"]
`;

export interface PeersJsonOptions {
  readonly disk: Disk;
  /** The directory that contains `peers.json` and `peers.info`. It is created if it is missing. */
  readonly directory: string;
  /**
   * The version of the Raft protocol. From version 3 on, servers are identified by their IDs, and
   * before that by their addresses.
   */
  readonly raftProtocol: number;
  readonly logger: Logger;
  /** Replaces `JSON.parse`, some of whose errors have no line. */
  readonly parseJson?: (text: string) => unknown;
}

/**
 * Calls `recover` with the content of `peers.json`, if it exists, and deletes the file afterwards.
 * Must run before Raft starts.
 *
 * @throws {Error} if the file is invalid or the recovery fails; the file is kept then
 */
export async function recoverByPeersJson(
  { disk, directory, raftProtocol, logger, parseJson }: PeersJsonOptions,
  recover: (configuration: Configuration) => Promise<unknown>,
): Promise<"recovered" | "nothing to do"> {
  const path = `${directory}/peers.json`;
  const infoPath = `${directory}/peers.info`;
  if ((await readOptionalBytes(disk, infoPath)) === undefined) {
    // Delete peers.json before writing peers.info. In the other order, a crash in between would
    // leave both files, and the next start would apply the peers.json of an early Consul version.
    if ((await readOptionalBytes(disk, path)) !== undefined) {
      await disk.remove(path);
      logger.info("deleted peers.json file (see peers.info for details)", { path });
    }
    await disk.makeDirectory(directory);
    await disk.replace(infoPath, Buffer.from(INFO));
    return "nothing to do";
  }
  const text = await readOptionalText(disk, path);
  if (text === undefined) return "nothing to do";
  logger.info("found peers.json file, recovering Raft configuration...", { path });
  let configuration: Configuration;
  try {
    configuration = parsePeersJson(text, raftProtocol, parseJson);
  } catch (error) {
    throw new Error(`recovery failed to parse peers.json: ${messageOf(error)}`, { cause: error });
  }
  try {
    await recover(configuration);
  } catch (error) {
    throw new Error(`recovery failed: ${messageOf(error)}`, { cause: error });
  }
  await disk.remove(path);
  logger.info("deleted peers.json file after successful recovery", { path });
  return "recovered";
}

/**
 * Parses `peers.json` into a configuration.
 *
 * @throws {Error} with the reason
 */
export function parsePeersJson(
  text: string,
  raftProtocol: number,
  parseJson: (text: string) => unknown = JSON.parse,
): Configuration {
  const parsed = parseJson(text);
  if (!Array.isArray(parsed)) throw new Error("expected a list of servers");
  const serverOf = raftProtocol < 3 ? serverByAddress : serverById;
  const configuration = { servers: parsed.map(serverOf) };
  const fault = checkConfiguration(configuration);
  if (fault !== undefined) throw new Error(fault);
  return configuration;
}

function serverByAddress(item: unknown, at: number): Server {
  if (typeof item !== "string") {
    throw new Error(`server ${at + 1}: expected an address such as "10.0.0.1:8300"`);
  }
  return { id: item, address: item, suffrage: "voter" };
}

function serverById(item: unknown, at: number): Server {
  const where = `server ${at + 1}`;
  if (typeof item !== "object" || item === null || Array.isArray(item)) {
    throw new Error(`${where}: expected an object such as {"id": "…", "address": "10.0.0.1:8300"}`);
  }
  // As in Go's JSON decoder, keys are case-insensitive and unknown keys are ignored.
  const fields = new Map(Object.entries(item).map(([key, value]) => [key.toLowerCase(), value]));
  const textOf = (key: string): string => {
    const value: unknown = fields.get(key) ?? "";
    if (typeof value !== "string") throw new Error(`${where}: "${key}" must be a string`);
    return value;
  };
  const nonVoter: unknown = fields.get("non_voter") ?? false;
  if (typeof nonVoter !== "boolean") {
    throw new Error(`${where}: "non_voter" must be true or false`);
  }
  const suffrage = nonVoter ? "nonvoter" : "voter";
  return { id: textOf("id"), address: textOf("address"), suffrage };
}
