/** This agent's node: its ID and its record in the catalog. */
import { createHash } from "node:crypto";
import { join } from "node:path";
import type { RuntimeConfig } from "../config/index.ts";
import { RollcallError } from "../errors/index.ts";
import { CONSUL_VERSION, createUuid, validateUuid, type Node } from "../model/index.ts";
import type { Disk, Platform } from "../platform/index.ts";

const FILE_MODE = 0o600;

interface NodeIdSource {
  readonly nodeId: string;
  readonly dataDir: string;
}

/**
 * Returns the configured node ID, or the one in `<data_dir>/node-id`. Undefined if there is none.
 * @throws {RollcallError} `config/invalid`, `disk/failed`
 */
export async function readNodeId(
  disk: Disk,
  { nodeId, dataDir }: NodeIdSource,
): Promise<string | undefined> {
  if (nodeId !== "") return validateNodeId(nodeId, "specified NodeID is invalid");
  if (dataDir === "") return undefined;
  const path = nodeIdPath(dataDir);
  const content = await disk.read(path);
  if (content === undefined) return undefined;
  // A crash can leave an empty file, or one of zero bytes.
  const id = new TextDecoder().decode(content).replaceAll("\0", "").trim();
  if (id !== "") return validateNodeId(id, `NodeID in ${path} is invalid`);
  if ((await disk.list(join(dataDir, "raft"))) === undefined) return undefined;
  throw new RollcallError(
    "config/invalid",
    `failed to setup node ID: ${path} is empty, but this server has Raft data: write its ID to the file. ` +
      `"rollcall recover ${dataDir}" lists the IDs of all servers`,
  );
}

/**
 * Returns the node ID as `readNodeId` does. The first start creates it. Without a data directory (`-dev`) each start
 * creates a new one.
 * @throws {RollcallError} `config/invalid`, `disk/failed`
 */
export async function loadNodeId(
  { disk, random }: Pick<Platform, "disk" | "random">,
  source: NodeIdSource & { readonly disableHostNodeId?: boolean },
): Promise<string> {
  const known = await readNodeId(disk, source);
  if (known !== undefined) return known;
  const ofHost = source.disableHostNodeId === false ? await hostNodeId(disk) : undefined;
  const created = ofHost ?? createUuid(random.bytes(16));
  const { dataDir } = source;
  if (dataDir === "") return created;
  await disk.makeDirectory(dataDir);
  const bytes = new TextEncoder().encode(created);
  await disk.replace(nodeIdPath(dataDir), bytes, { mode: FILE_MODE });
  return created;
}

/** Files with an ID of a Linux machine, in Consul's order. Only root can read the first one. */
const HOST_ID_FILES = [
  "/sys/class/dmi/id/product_uuid",
  "/etc/machine-id",
  "/proc/sys/kernel/random/boot_id",
];

/** Returns the node ID that Consul derives from the ID of this machine; undefined if it has none. */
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

function validateNodeId(id: string, problem: string): string {
  const fault = validateUuid(id);
  if (fault === undefined) return id.toLowerCase();
  throw new RollcallError("config/invalid", `failed to setup node ID: ${problem}: ${fault}`);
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
      ...(config.http.apiCompatibility === "current" ? { "consul-version": CONSUL_VERSION } : {}),
    },
  };
}
