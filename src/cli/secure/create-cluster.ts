/**
 * Creates the cluster of each datacenter in the directory, once. Servers never do that by
 * themselves, because an empty disk doesn't prove that the cluster is new.
 *
 * All requests go to the first listed server, where retries and two operators meet. That server
 * asks the others, and refuses unless each of them answers that it is empty.
 */
import { validateCreation } from "../../model/index.ts";
import { parseApiAddress, readApiConfig } from "../api/api-config.ts";
import { Failure, prefixErrors, type CommandContext } from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { requireSameCluster } from "./acl-connection.ts";
import { syncTokens, type TokenOptions } from "./agent-tokens.ts";
import { httpsUrlOf } from "./cluster-files.ts";
import { FirstServer, type NewBackup } from "./create-request.ts";
import {
  isReadReplica,
  readOptionalFile,
  recordCreated,
  serversOf,
  validateNew,
  writeFile,
  type ClusterDirectory,
  type Machine,
} from "./directory/index.ts";

/**
 * Has the name of the backup that a command has begun to restore. The new cluster saves a backup at
 * once, so a repeated command could select another one, and would not recognize its own work.
 */
const UNFINISHED_RESTORE = "operator/unfinished-restore";

export const newClusterFlag = flag(
  "bool",
  "new-cluster",
  "Create an empty cluster even if its files are a copy, or more than a day old.",
);

export interface Creation {
  readonly datacenter: string;
  /** A verified backup. Only with one can a datacenter be created a second time. */
  readonly backup?: NewBackup | undefined;
}

interface CreationOptions extends TokenOptions {
  /** The datacenter that is created from a backup. */
  readonly restore?: Creation | undefined;
  /** Whether the operator has asked for an empty cluster. */
  readonly allowsEmpty?: boolean;
}

/**
 * Creates the primary datacenter, the tokens and the other datacenters, as far as they are missing.
 * The command needs `connectionFlags`.
 *
 * @throws {Failure} unless all of them exist in the end
 */
export async function createDatacenters(
  context: CommandContext,
  directory: ClusterDirectory,
  { restore, allowsEmpty = false, ...options }: CreationOptions,
): Promise<void> {
  const { root, primary, datacenters } = directory;
  if (restore !== undefined && serversOf(directory, restore.datacenter).length === 0) {
    throw new Failure(`Nothing was restored: ${root} has no servers in ${restore.datacenter}.`);
  }
  await requireSameCluster(context, root);

  for (const datacenter of datacenters) {
    const backup = restore?.datacenter === datacenter ? restore.backup : undefined;
    await createCluster(context, directory, { datacenter, backup }, allowsEmpty);
    // The leader of a secondary datacenter needs its replication token.
    if (datacenter === primary) {
      await syncTokens(context, directory, { ...options, ...(backup && { isRestored: true }) });
    }
    if (backup !== undefined) await context.platform.disk.remove(`${root}/${UNFINISHED_RESTORE}`);
  }
}

/**
 * Creates the cluster of one datacenter, records that in the directory, and waits until all its
 * servers vote. If the directory has that record already, it only looks for lost data.
 *
 * @throws {Failure} if a server is missing, or if the datacenter needs a restore
 */
async function createCluster(
  context: CommandContext,
  directory: ClusterDirectory,
  { datacenter, backup }: Creation,
  allowsEmpty: boolean,
): Promise<void> {
  const { platform } = context;
  const { root, record, isUpgraded } = directory;
  const servers = serversOf(directory, datacenter);
  const first = servers.find((server) => !isReadReplica(server));
  if (first === undefined) return;
  const names = servers.map(({ node }) => node);
  using server = await connect(context, directory, first, names);

  if (backup === undefined && (record.created.includes(datacenter) || !isUpgraded)) {
    const state = await server.readStateOnce();
    if (state === undefined || validateCreation(state, names) !== undefined) return;
    throw new Failure(
      `The servers of ${datacenter} have no data, but its cluster was created before. To restore a backup, run rollcall secure push -restore=LOCATION, or rollcall backup restore -new-cluster -from=LOCATION (docs/runbooks/restore.md#after-losing-all-servers).`,
    );
  }

  const path = `${root}/${UNFINISHED_RESTORE}`;
  const earlier = await readOptionalFile(platform.disk, path);
  const beforeRequest = async (): Promise<void> => {
    if (backup !== undefined) return await writeFile(platform.disk, path, backup.name);
    const doubt = allowsEmpty ? undefined : await validateNew(platform, directory, datacenter);
    if (doubt !== undefined) throw new Failure(doubt);
  };
  await server.create(backup, beforeRequest);
  await recordCreated(platform, root, datacenter);
  await server.waitForVoters(backup && (backup.isNamed ? [backup.name] : [backup.name, earlier]));
}

/**
 * Connects with the directory's certificates. An HTTPS address in the flags or the environment is
 * tried first, because it can be a tunnel or a published port.
 */
async function connect(
  context: CommandContext,
  { root, machines }: ClusterDirectory,
  { address, recoveryToken }: Machine,
  names: readonly string[],
): Promise<FirstServer> {
  const read = (file: string) =>
    readOptionalFile(context.platform.disk, `${root}/operator/${file}`);
  const certificates = {
    ca: await read("ca.pem"),
    cert: await read("certificate.pem"),
    key: await read("key.pem"),
  };
  const given = await prefixErrors("Error connecting to the cluster", readApiConfig(context));
  const isListed = machines.some((machine) => httpsUrlOf(machine.address) === given.origin);
  const common = { certificates, query: [], stale: false, headers: {} };
  const tls = { context: certificates };
  const { serverName } = given.tls ?? {};
  const tunnel = { ...given, ...common, tls: { ...tls, ...(serverName && { serverName }) } };
  const listed = { ...common, ...parseApiAddress(httpsUrlOf(address), { ssl: true, tls }) };
  const configs = given.tls === undefined || isListed ? [listed] : [tunnel, listed];
  return new FirstServer(context, { configs, token: recoveryToken, names });
}
