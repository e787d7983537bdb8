/** This agent's node: its ID and its record in the catalog. */
import { createHash } from "node:crypto";
import { join } from "node:path";
import { readRaftNodeId, writeRaftNodeId, type RuntimeConfig } from "../../config/index.ts";
import { invalidConfig, messageOf } from "../../errors/index.ts";
import { CONSUL_VERSION, createUuid, validateUuid, type Node } from "../../model/index.ts";
import type { Disk, Logger, Platform } from "../../platform/index.ts";
import { ExpectedFile } from "./expected-file.ts";

const FILE_MODE = 0o600;
/**
 * The files that show that the `raft` directory was not emptied: the ID, Consul's log, and an
 * operator's list of servers. A running server writes other files again, for example when it stops.
 */
const LASTING_RAFT_FILES = new Set(["node-id", "raft.db", "peers.json"]);

type NodeIdSource = Pick<
  RuntimeConfig,
  "nodeId" | "dataDir" | "server" | "devMode" | "disableHostNodeId"
>;

const hasRaft = ({ server, devMode, dataDir }: NodeIdSource): boolean =>
  server && !devMode && dataDir !== "";

/**
 * Reads the stored node ID. Returns "" if the file is missing. A crash can leave an empty file, or
 * one of zero bytes.
 */
const readIdFile = async (disk: Disk, dataDir: string): Promise<string> =>
  new TextDecoder()
    .decode(await disk.read(nodeIdPath(dataDir)))
    .replaceAll("\0", "")
    .trim();

/**
 * Returns the configured node ID, that of the Raft data, or the one in `<data_dir>/node-id`.
 * Undefined if there is none.
 *
 * @throws {RollcallError} `config/invalid`, `disk/failed`
 */
export async function readNodeId(disk: Disk, source: NodeIdSource): Promise<string | undefined> {
  const { nodeId, dataDir } = source;
  if (nodeId !== "") {
    if (await hasLostRaftData(disk, source)) throw lostRaftDataError(disk, dataDir);
    return parseNodeId(nodeId, "specified NodeID is invalid");
  }
  if (dataDir === "") return undefined;
  const ofRaft = hasRaft(source) ? await readRaftNodeId(disk, dataDir) : undefined;
  if (ofRaft !== undefined) return ofRaft;
  const path = nodeIdPath(dataDir);
  const id = await readIdFile(disk, dataDir);
  const hasLog = hasRaft(source) && (await hasLogFiles(disk, dataDir));
  const advice = hasLog
    ? `This server has Raft data: write its ID to the file. "rollcall recover ${dataDir}" lists the IDs of all servers`
    : "Delete the file to generate a new ID";
  if (id !== "") return parseNodeId(id, `NodeID in ${path} is invalid`, `. ${advice}`);
  if (!hasLog) return undefined;
  const text = `failed to setup node ID: ${path} is empty or missing. ${advice}`;
  throw invalidConfig(text);
}

/**
 * Returns the node ID as `readNodeId` does. The first start creates it. Without a data directory
 * (`-dev`) each start creates a new one.
 *
 * A server that has lost its Raft data gets a new ID too. Under its old ID it would still be a
 * voter, although it knows neither its term nor the writes that it has acknowledged.
 *
 * @throws {RollcallError} `config/invalid`, `disk/failed`
 */
export async function loadNodeId(
  { disk, random }: Pick<Platform, "disk" | "random">,
  logger: Logger,
  source: NodeIdSource,
): Promise<string> {
  let id = await readNodeId(disk, source);
  if (await hasLostRaftData(disk, source)) {
    logger.warn("The raft directory is missing or empty; starting as a new server", { was: id });
    id = createUuid(random.bytes(16));
    await writeIdFile(disk, source.dataDir, id);
  } else if (id === undefined) {
    const ofHost = source.disableHostNodeId ? undefined : await hostNodeId(disk);
    id = ofHost ?? createUuid(random.bytes(16));
    if (source.dataDir !== "") await writeIdFile(disk, source.dataDir, id);
  }
  if (!hasRaft(source)) return id;
  // A failure is only logged, because a server must start with a full disk too.
  try {
    await repairCopies(disk, logger, source, id);
    await expectedRaftData(disk, source.dataDir).record(logger);
  } catch (error) {
    logger.warn("Could not store the node ID", { error: messageOf(error) });
  }
  return id;
}

const expectedRaftData = (disk: Disk, dataDir: string): ExpectedFile =>
  new ExpectedFile(disk, dataDir, "raft");

/**
 * Whether this server has had a `raft` directory, and has lost it or its content. If only the log
 * is missing, Raft itself refuses to start.
 */
async function hasLostRaftData(disk: Disk, source: NodeIdSource): Promise<boolean> {
  const { dataDir } = source;
  if (!hasRaft(source) || !(await expectedRaftData(disk, dataDir).hasExisted())) return false;

  const entries = (await disk.list(join(dataDir, "raft"))) ?? [];
  const hasLog = await hasLogFiles(disk, dataDir);
  return !hasLog && !entries.some(({ name }) => LASTING_RAFT_FILES.has(name));
}

/** Whether any file of the log exists. A log can still be opened without some of its files. */
async function hasLogFiles(disk: Disk, dataDir: string): Promise<boolean> {
  const entries = (await disk.list(join(dataDir, "raft", "wal"))) ?? [];
  // A `wal` on its own file system has the directory `lost+found`, even if it has no log.
  // Provisioning tools leave placeholders such as `.keep`.
  return entries.some(({ kind, name }) => kind !== "directory" && !name.startsWith("."));
}

function lostRaftDataError(disk: Disk, dataDir: string): Error {
  return invalidConfig(
    `${join(dataDir, "raft")} is missing or empty. Under its configured node_id, this server would ` +
      "vote without its data, and the cluster could lose acknowledged writes. Give it a new " +
      'node_id, or remove it from the cluster with "rollcall force-leave -prune". Then delete ' +
      expectedRaftData(disk, dataDir).marker,
  );
}

async function writeIdFile(disk: Disk, dataDir: string, id: string): Promise<void> {
  await disk.makeDirectory(dataDir);
  await disk.replace(nodeIdPath(dataDir), new TextEncoder().encode(id), { mode: FILE_MODE });
}

/**
 * Writes the ID of a server to each of its two files that lacks it. A configured ID is not written
 * to `node-id`, as in Consul.
 */
async function repairCopies(
  disk: Disk,
  logger: Logger,
  { nodeId: configured, dataDir }: NodeIdSource,
  id: string,
): Promise<void> {
  const previous = await readRaftNodeId(disk, dataDir);
  if (previous !== id) {
    if (previous !== undefined) {
      logger.warn("node_id differs from the ID in the Raft data", { previous });
    }
    await writeRaftNodeId(disk, dataDir, id);
  }
  if (configured !== "" || (await readIdFile(disk, dataDir)).toLowerCase() === id) return;
  logger.warn("The node-id file is damaged or missing; restoring the ID from the Raft data", {
    id,
  });
  await writeIdFile(disk, dataDir, id);
}

/**
 * The files that contain an ID of a Linux machine, in the order in which Consul tries them. Only
 * root can read the first file.
 */
const HOST_ID_FILES = [
  "/sys/class/dmi/id/product_uuid",
  "/etc/machine-id",
  "/proc/sys/kernel/random/boot_id",
];

/**
 * Returns the node ID that Consul derives from the ID of this machine; undefined if it has none.
 */
async function hostNodeId(disk: Disk): Promise<string | undefined> {
  const withDashes = (hex: string): string =>
    hex.replace(/^(\w{8})(\w{4})(\w{4})(\w{4})(\w{12})$/, "$1-$2-$3-$4-$5");
  for (const path of HOST_ID_FILES) {
    const text = new TextDecoder().decode(await disk.read(path).catch(() => undefined));
    const id = withDashes(text.trim().toLowerCase());
    if (validateUuid(id) !== undefined) continue;
    return withDashes(createHash("sha512").update(id).digest("hex").slice(0, 32));
  }
  return undefined;
}

const nodeIdPath = (dataDir: string): string => join(dataDir, "node-id");

function parseNodeId(id: string, problem: string, advice = ""): string {
  const fault = validateUuid(id);
  if (fault === undefined) return id.toLowerCase();
  throw invalidConfig(`failed to setup node ID: ${problem}: ${fault}${advice}`);
}

/** The agent's own node as it is registered in the catalog. */
export interface NodeInfo {
  readonly id: string;
  readonly name: string;
  readonly address: string;
  readonly datacenter: string;
  readonly taggedAddresses: Readonly<Record<string, string>>;
  readonly meta: Readonly<Record<string, string>>;
  readonly locality: Node["Locality"];
}

export function toNodeInfo(config: RuntimeConfig, id: string): NodeInfo {
  const { region, zone } = config.locality;
  return {
    locality: region === "" && zone === "" ? null : { Region: region, Zone: zone },
    id,
    name: config.nodeName,
    address: config.advertiseAddr,
    datacenter: config.datacenter,
    taggedAddresses: config.taggedAddresses,
    meta: {
      ...config.nodeMeta,
      "consul-network-segment": "",
      "consul-version": CONSUL_VERSION,
    },
  };
}
