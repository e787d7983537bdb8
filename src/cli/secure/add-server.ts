/**
 * `rollcall secure add-server`: writes the certificate and the configuration of one more server,
 * and creates its token.
 */
import { createAgentCertificate } from "../../mesh/ca/index.ts";
import { toPlain, type Value } from "../../encoding/hcl/index.ts";
import {
  checkArgumentCount,
  checkFlagOrder,
  Failure,
  type Command,
  type CommandContext,
} from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { connectionFlags } from "./acl-connection.ts";
import {
  addAgentDirectory,
  AWAITS_TOKENS,
  parseConfig,
  readAgentDirectories,
  readAgentDirectory,
  requireOneGossipKey,
} from "./agent-directories.ts";
import { finishNewAgents, tokensOf } from "./agent-tokens.ts";
import {
  addressesOf,
  authorityFlag,
  datacenterFlag,
  daysFlag,
  findClusterDirectory,
  readClusterDirectory,
  readTextFile,
  type ClusterDirectory,
  type IssuedCertificate,
} from "./cluster-directory.ts";
import {
  bindAddressOf,
  canonicalAddress,
  checkAddress,
  createNodeTokens,
  namesOfAddresses,
  quote,
  type NodeTokens,
} from "./cluster-files.ts";
import { describeNewServer } from "./steps.ts";

export const secureAddServer: Command = {
  name: "secure add-server",
  usage: `
Usage: rollcall secure add-server [options] ADDRESS [DIRECTORY]

  Adds a new server's files to the directory created by "rollcall secure init"
  and creates its token in the running cluster. The server has its own
  certificate and tokens, and takes its other settings from the first server in
  its datacenter. It joins the existing servers and never bootstraps a new
  cluster. Existing files aren't modified. If the command is interrupted, run it
  again.

  Requires the CA files. Unless CONSUL_HTTP_ADDR is set, the command connects
  using the settings in operator/environment.sh.

      $ rollcall secure add-server 10.0.0.4
      $ rollcall secure add-server -datacenter=dc2 10.2.0.4`,
  flags: [
    ...connectionFlags,
    authorityFlag,
    datacenterFlag,
    daysFlag("same as the first server's certificate"),
    flag("text", "node", "Name of the server. Default: server-N, where N is the next number.", {
      value: "name",
    }),
  ],
  async run(context) {
    const { args, flags, platform, stdout } = context;
    checkFlagOrder(args);
    checkArgumentCount(args, 2);
    const [given, directory] = args;
    if (given === undefined) throw new Failure("Missing ADDRESS argument");
    checkAddress(given);
    const address = canonicalAddress(given);
    const root = await findClusterDirectory(context, directory);
    const cluster = await readClusterDirectory(context, root);
    const servers = findServers(cluster, root, flags.text("datacenter"));

    const owner = cluster.issued.find((issued) => addressesOf(issued).includes(address));
    const { name, node } = chooseNames(servers, flags.text("node"));
    if (owner === undefined) {
      const files = await createFiles(context, { root, cluster, servers, node, address });
      await addAgentDirectory(platform.disk, `${root}/${name}`, files);
    }
    const added = await readAgentDirectory(platform.disk, root, owner?.name ?? name);
    // A repeated command finds a server of this datacenter that only joins a cluster.
    const isConflict =
      owner !== undefined &&
      (!servers.slice(1).includes(owner) ||
        added.setting("bootstrap_expect") !== "" ||
        (flags.has("node") && owner.name !== name));
    if (isConflict) {
      throw new Failure(
        `${added.path} already uses the address ${address}. To replace its machine, install that directory again.`,
      );
    }

    if (tokensOf(added).length === 0) await platform.disk.remove(`${added.path}/${AWAITS_TOKENS}`);
    else await finishNewAgents(context, root, [added.name]);
    const template = await readAgentDirectory(platform.disk, root, servers[0].name);
    stdout(describeNewServer({ root, configDir: cluster.configDir, address, added, template }));
    return 0;
  },
};

/** The certificates of the servers of a datacenter. The first server is the template. */
type Servers = readonly [IssuedCertificate, ...IssuedCertificate[]];

/** @param datacenter "" selects the primary one, for which the operator's certificate was issued */
function findServers({ issued }: ClusterDirectory, root: string, datacenter: string): Servers {
  const primary = issued.find(({ name }) => name === "operator" || name === "client");
  const wanted = (datacenter || (primary?.request.datacenter ?? "")).toLowerCase();
  const [first, ...others] = issued.filter(
    ({ request }) => request.kind === "server" && request.datacenter.toLowerCase() === wanted,
  );
  if (first !== undefined) return [first, ...others];
  throw new Failure(`${root} contains no servers for datacenter ${quote(wanted)}.`);
}

/**
 * Returns the names of the new server's directory and node.
 *
 * @param given the name of the node, or "" for the next number
 */
function chooseNames(servers: Servers, given: string): Readonly<Record<"name" | "node", string>> {
  const [{ name: first, request }] = servers;
  const secondary = `${request.datacenter}-server-`;
  const prefix = first.startsWith(secondary) ? secondary : "server-";
  const numbers = servers.map(({ name }) => Number(/server-(\d+)$/.exec(name)?.[1] ?? 0));
  const node = given || `${prefix}${Math.max(servers.length, ...numbers) + 1}`;
  if (!/^[a-z\d]([a-z\d-]*[a-z\d])?$/i.test(node)) {
    throw new Failure(`Invalid name ${quote(node)}: use letters, digits and hyphens`);
  }
  return { name: node.startsWith(prefix) ? node : prefix + node, node };
}

interface Plan extends Readonly<Record<"root" | "node" | "address", string>> {
  readonly cluster: ClusterDirectory;
  readonly servers: Servers;
}

/** Returns the files of the new server, by their paths within its directory. */
async function createFiles(
  { platform }: CommandContext,
  { root, cluster, servers, node, address }: Plan,
): Promise<ReadonlyMap<string, string>> {
  requireOneGossipKey(await readAgentDirectories(platform.disk, root));
  const [template] = servers;
  const original = await readAgentDirectory(platform.disk, root, template.name);
  const peers = servers.flatMap((server) => addressesOf(server).slice(0, 1));
  const tokens = createNodeTokens(platform);
  const files = new Map<string, string>();
  for (const [name, text] of original.files) {
    checkShareable(`${original.path}/${name}`, text, addressesOf(template));
    files.set(name, adaptConfig(text, { node, address, peers, tokens }));
  }

  const request = { ...template.request, ...namesOfAddresses([address]) };
  const { certificate, privateKey } = createAgentCertificate(platform, cluster.authority, request);
  files.set("tls/ca.pem", await readTextFile(platform.disk, `${template.path}/ca.pem`));
  return files.set("tls/key.pem", privateKey).set("tls/certificate.pem", certificate);
}

interface NewServer {
  readonly node: string;
  readonly address: string;
  /** Addresses of the other servers. */
  readonly peers: readonly string[];
  readonly tokens: NodeTokens;
}

/** The lines of `secure init` that differ between servers, and their replacements. */
const OWN_LINES: readonly (readonly [RegExp, (server: NewServer) => string])[] = [
  [/^bootstrap_expect *= \d+$/m, () => "# No bootstrap_expect: this server only joins a cluster."],
  [/^node_name *= ".*"$/m, ({ node }) => `node_name = ${quote(node)}`],
  [/^bind_addr *= ".*"$/m, ({ address }) => `bind_addr = ${quote(bindAddressOf(address))}`],
  [
    /^addresses \{ https = "[^"]*" \}$/m,
    ({ address }) => `addresses { https = ${quote(bindAddressOf(address))} }`,
  ],
];
const OWN_TOKEN = /\b(agent|agent_recovery)("?\s*[=:]\s*)"[^"]*"/g;
const RETRY_JOIN = /^retry_join *= \[([^\]]*)\]/m;
const OWN_KEYS = /^(bootstrap(_expect)?|node_(id|name)|bind_addr|advertise_addr.*|serf_[lw]an)$/;

function adaptConfig(text: string, server: NewServer): string {
  const adapted = OWN_LINES.reduce(
    (rest, [line, write]) => rest.replace(line, write(server)),
    text.replace(
      OWN_TOKEN,
      (_, key: keyof NodeTokens, sign: string) => key + sign + quote(server.tokens[key]),
    ),
  );
  return adapted.replace(RETRY_JOIN, (_, entries: string) => {
    const added = server.peers.map(quote).filter((peer) => !entries.includes(peer));
    return `retry_join = [${[...added, entries].join(", ")}]`;
  });
}

/**
 * Checks that a server's configuration can serve as the template for another server.
 *
 * @throws {Failure} if an operator has added a setting that two servers cannot share
 */
function checkShareable(path: string, text: string, addresses: readonly string[]): void {
  const shared = OWN_LINES.reduce((rest, [line]) => rest.replace(line, ""), text);
  const hasAddress = (value: Value): boolean =>
    addresses.some((address) => JSON.stringify(toPlain(value)).includes(quote(address)));
  const [key] =
    [...parseConfig(path, shared).entries].find(
      ([name, value]) => OWN_KEYS.test(name) || (name === "addresses" && hasAddress(value)),
    ) ?? [];
  if (key === undefined) return;
  throw new Failure(
    `${path} sets ${key}, which the new server cannot share. Remove it before running this command. Nothing was written.`,
  );
}
