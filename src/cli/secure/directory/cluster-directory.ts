/** The model of the cluster's directory that all commands use. */
import type { Disk } from "../../../platform/index.ts";
import { Failure } from "../../base/command.ts";
import { canonicalAddress, DEFAULT_CONFIG_DIR } from "../cluster-files.ts";
import { readAgentDirectory, type AgentDirectory } from "./agent-directory.ts";
import { CURRENT_FORMAT, readRecord, type ClusterRecord } from "./cluster-record.ts";
import {
  listDirectories,
  ownNamesOf,
  parseCertificates,
  readOptionalFile,
  variableOf,
} from "./read-files.ts";
import { checkSshDestination } from "./ssh-destination.ts";

/** A server or a client. Its `files` and `setting` are those of its own directory only. */
export interface Machine extends AgentDirectory {
  readonly role: "server" | "client";
  /** The name of its node, such as `server-1` or `app-1`. */
  readonly node: string;
  /** The IP address or host name of a server. It is "" for a client. */
  readonly address: string;
  /** A checked destination for `ssh`. It is "" for a client that was added without `-ssh`. */
  readonly ssh: string;
  /** The secret of its agent's own token, or "". */
  readonly token: string;
  /** The secret that its agent accepts without a leader, or "". */
  readonly recoveryToken: string;
}

/** A directory `users/NAME`, with the same files as `operator`. */
export interface Person {
  readonly role: "person";
  /** The path within the cluster's directory, such as `users/alice`. */
  readonly name: string;
  readonly path: string;
  /** The secret in its `environment.sh`. */
  readonly token: string;
}

export interface ClusterDirectory {
  readonly root: string;
  /** The directory of the configuration on each machine. */
  readonly configDir: string;
  /** The datacenter that stores the tokens, or "" if no file names one. */
  readonly primary: string;
  /** The names of all datacenters, the primary one first. */
  readonly datacenters: readonly string[];
  /** Whether it has today's layout, unlike one from 3.0.0 or from `secure init -existing`. */
  readonly isUpgraded: boolean;
  /** The servers and clients of all datacenters, with `server-2` before `server-10`. */
  readonly machines: readonly Machine[];
  readonly people: readonly Person[];
  /** The machines, and the other subdirectories with configuration files, such as `client`. */
  readonly directories: readonly AgentDirectory[];
  /** The paths of the directories that an interrupted removal has left. */
  readonly leftovers: readonly string[];
  readonly record: ClusterRecord;
}

/** The name of an empty file that exists until `secure init` has written all others. */
export const UNFINISHED = ".unfinished";

/**
 * Reads the cluster's directory. A missing one has no machines.
 *
 * @throws {Failure} if a file is invalid
 */
export async function readDirectory(disk: Disk, root: string): Promise<ClusterDirectory> {
  if ((await disk.read(`${root}/${UNFINISHED}`)) !== undefined) {
    throw new Failure(`rollcall secure init did not finish writing ${root}. Run it again.`);
  }
  const record = await readRecord(disk, root);
  const shared: AgentDirectory[] = [];
  const holders: (Machine | Person)[] = [];
  for (const name of sortByNumber(await listDirectories(disk, root))) {
    if (name === "authority" || name === "operator" || name === "users") continue;
    const directory = await readAgentDirectory(disk, root, name);
    const server = await readServer(disk, directory, record);
    if (server !== undefined) holders.push(server);
    else if (/^(.+-)?nodes$/.test(name)) {
      holders.push(...(await readClients(disk, root, name, record)));
    } else if (directory.files.size > 0) shared.push(directory);
  }
  for (const user of await listDirectories(disk, `${root}/users`)) {
    const path = `${root}/users/${user}`;
    const script = await readOptionalFile(disk, `${path}/environment.sh`);
    const token = variableOf(script, "CONSUL_HTTP_TOKEN");
    holders.push({ role: "person", name: `users/${user}`, path, token });
  }

  // A client or a person can return under the same name, but never with the same token.
  const isRemoved = ({ name, token }: Machine | Person): boolean =>
    record.removed.some((one) => one.name === name && (token === "" || one.tokens.includes(token)));
  const current = holders.filter((holder) => !isRemoved(holder));
  const machines = current.filter((holder) => holder.role !== "person");
  const directories = [...shared, ...machines];
  const first = directories.find(({ datacenter }) => datacenter !== "");
  const primary = first?.setting("primary_datacenter").toLowerCase() || (first?.datacenter ?? "");
  const datacenters = new Set([primary, ...directories.map(({ datacenter }) => datacenter)]);
  return {
    root,
    configDir: await readConfigDir(disk, root),
    primary,
    datacenters: [...datacenters].filter((datacenter) => datacenter !== ""),
    isUpgraded: record.format === CURRENT_FORMAT,
    machines,
    people: current.filter((holder) => holder.role === "person"),
    directories,
    leftovers: holders.filter(isRemoved).map(({ path }) => path),
    record,
  };
}

function sortByNumber(names: readonly string[]): readonly string[] {
  const sortKey = (name: string): string => name.replace(/\d+$/, (n) => n.padStart(9, "0"));
  return names.toSorted((a, b) => (sortKey(a) < sortKey(b) ? -1 : 1));
}

/**
 * Returns the server whose directory this is, if any. Those of `secure init -existing` have no
 * configuration, so the certificate has the last word.
 */
async function readServer(
  disk: Disk,
  directory: AgentDirectory,
  record: ClusterRecord,
): Promise<Machine | undefined> {
  const { name, path, isServer, setting } = directory;
  const [certificate] = parseCertificates(
    await readOptionalFile(disk, `${path}/tls/certificate.pem`),
  );
  const [, named] = /^CN=server\.([^.]+)\./m.exec(certificate?.subject ?? "") ?? [];
  if (named === undefined && (!isServer || setting("node_name") === "")) return undefined;

  const names = certificate && ownNamesOf(certificate);
  const [own] = [...(names?.ipAddresses ?? []), ...(names?.dnsNames ?? [])];
  // Every certificate has the loopback names, so they do not count as its own.
  const bound = setting("bind_addr").replace(/^(0\.0\.0\.0)?$/, names ? "localhost" : "");
  if (own === undefined && bound === "") {
    throw new Failure(`${path}/tls/certificate.pem is missing or damaged. Restore it from a copy.`);
  }
  const datacenter = directory.datacenter || (named ?? "").toLowerCase();
  const machine = toMachine({ ...directory, datacenter }, canonicalAddress(own ?? bound), record);
  return { ...machine, node: machine.node || name.replace(/^server-/, "") };
}

async function readClients(
  disk: Disk,
  root: string,
  nodes: string,
  record: ClusterRecord,
): Promise<readonly Machine[]> {
  const { datacenter } = await readAgentDirectory(disk, root, nodes.replace(/nodes$/, "client"));
  const clients: Machine[] = [];
  for (const node of sortByNumber(await listDirectories(disk, `${root}/${nodes}`))) {
    const directory = await readAgentDirectory(disk, root, `${nodes}/${node}`);
    if (directory.files.size > 0) clients.push(toMachine({ ...directory, datacenter }, "", record));
  }
  return clients;
}

function toMachine(directory: AgentDirectory, address: string, record: ClusterRecord): Machine {
  const { name, setting } = directory;
  // The files may come from a colleague, so the destination is checked each time.
  const ssh = record.ssh[name] ?? address;
  return {
    ...directory,
    role: address === "" ? "client" : "server",
    node: setting("node_name"),
    address,
    ssh: ssh === "" ? "" : checkSshDestination(ssh),
    token: setting("acl.tokens.agent"),
    recoveryToken: setting("acl.tokens.agent_recovery"),
  };
}

/** Returns the configuration directory that the files of `secure init` name. */
export async function readConfigDir(disk: Disk, root: string): Promise<string> {
  const config =
    (await readOptionalFile(disk, `${root}/client/agent.hcl`)) ||
    (await readOptionalFile(disk, `${root}/step-3.hcl`));
  return /^cert_file *= "(.*)\/tls\/certificate\.pem"$/m.exec(config)?.[1] ?? DEFAULT_CONFIG_DIR;
}

/** Returns the servers of a datacenter. The first one creates it. */
export const serversOf = ({ machines }: ClusterDirectory, datacenter: string): readonly Machine[] =>
  machines.filter((machine) => machine.role === "server" && machine.datacenter === datacenter);

export const isReadReplica = ({ setting }: Machine): boolean =>
  setting("read_replica") === "true" || setting("non_voting_server") === "true";

/** Returns the start of the names of a datacenter's directories, such as "" or `dc2-`. */
export const prefixOf = ({ primary }: ClusterDirectory, datacenter: string): string =>
  datacenter === primary ? "" : `${datacenter}-`;

/**
 * Returns the machine with a path such as `nodes/app-1`, or with a node name such as `app-1`.
 *
 * @throws {Failure} if several datacenters have a node with that name
 */
export function findMachine({ machines }: ClusterDirectory, given: string): Machine | undefined {
  const wanted = given.replace(/\/$/, "").toLowerCase();
  const exact = machines.find(({ name }) => name.toLowerCase() === wanted);
  const found = exact ? [exact] : machines.filter(({ node }) => node.toLowerCase() === wanted);
  if (found.length <= 1) return found[0];
  throw new Failure(`${given} is ambiguous. Use ${found.map(({ name }) => name).join(" or ")}.`);
}

/**
 * Checks that the directory has today's layout.
 *
 * @throws {Failure}
 */
export function requireUpgraded({ root, isUpgraded, directories }: ClusterDirectory): void {
  if (isUpgraded) return;
  throw new Failure(
    directories.some(({ isServer }) => isServer)
      ? `${root} was created by an earlier version. Convert it with rollcall secure upgrade.`
      : `${root} contains no server configuration. Set -directory to the directory created by rollcall secure init.`,
  );
}

/**
 * Checks that all agents have the same gossip key.
 *
 * @throws {Failure} if a rotation of the key has changed only some of the files
 */
export function requireOneGossipKey({ directories }: ClusterDirectory): void {
  const [first, ...others] = directories.filter(({ setting }) => setting("encrypt") !== "");
  const other = others.find(({ setting }) => setting("encrypt") !== first?.setting("encrypt"));
  if (first === undefined || other === undefined) return;
  throw new Failure(
    `${first.path} and ${other.path} have different encrypt values. Use the key shown by rollcall keyring -list-primary in all files.`,
  );
}
