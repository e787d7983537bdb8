/** `rollcall secure add-server`: writes the certificates and the configuration of more servers. */
import { toPlain, type Value } from "../../encoding/hcl/index.ts";
import { readUserText } from "../../limits/index.ts";
import { checkFlagOrder, Failure, type Command, type CommandContext } from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { connectionFlags } from "./acl-connection.ts";
import {
  authorityFlag,
  daysFlag,
  issueCertificate,
  readAuthority,
  readCertificateDefaults,
  readDays,
} from "./certificates/index.ts";
import {
  bindAddressOf,
  createNodeTokens,
  keyFiles,
  quote,
  readServerAddresses,
  type NodeTokens,
} from "./cluster-files.ts";
import {
  addAgentDirectory,
  changeDirectory,
  datacenterFlag,
  DERIVED_FILE,
  findClusterDirectory,
  parseConfig,
  prefixOf,
  recordSsh,
  requireOneGossipKey,
  serversOf,
  type ClusterDirectory,
  type Machine,
} from "./directory/index.ts";
import { finishNewMachines, offlineFlag } from "./new-machines.ts";
import { withJoinAddresses } from "./old-layout.ts";
import { readSshDestinations, sshFlag } from "./ssh-flag.ts";

export const secureAddServer: Command = {
  name: "secure add-server",
  usage: `
Usage: rollcall secure add-server [options] ADDRESS... [DIRECTORY]

  Adds servers to the directory created by "rollcall secure init". Each gets its
  own certificate and tokens, and takes its other settings from the first server
  in its datacenter. The join addresses of all agents are updated. Run the
  command again to finish after an interruption, or to change a server's SSH
  destination. It refuses an address that another agent uses.

  Requires the CA files. If the cluster exists, the command creates the servers'
  tokens. Unless CONSUL_HTTP_ADDR is set, it connects using the settings in
  operator/environment.sh.

      $ rollcall secure add-server -ssh=deploy@ 10.0.0.4 10.0.0.5
      $ rollcall secure add-server -datacenter=dc2 10.2.0.4`,
  flags: [
    ...connectionFlags,
    authorityFlag,
    datacenterFlag,
    daysFlag("same as the operator's certificate"),
    flag("text", "node", "Name of the server. Default: server-N, where N is the next number.", {
      value: "name",
    }),
    offlineFlag,
    sshFlag,
  ],
  async run(context) {
    const { args, flags, platform } = context;
    const { disk } = platform;
    checkFlagOrder(args);
    if (args.length === 0) throw new Failure("Missing ADDRESS argument");
    const last = args.slice(1).at(-1);
    const hasDirectory = last !== undefined && (await disk.list(`${last}/operator`)) !== undefined;
    const addresses = readServerAddresses(hasDirectory ? args.slice(0, -1) : args);
    if (flags.has("node") && addresses.length > 1) {
      throw new Failure("-node names one server, so pass only one address");
    }
    const ssh = readSshDestinations(flags, addresses);
    const root = await findClusterDirectory(context, hasDirectory ? last : undefined);

    const { servers, result } = await changeDirectory(platform, root, async (directory) => {
      const datacenter = flags.text("datacenter") || directory.primary;
      const [template] = serversOf(directory, datacenter);
      if (template === undefined) {
        throw new Failure(`${root} contains no servers for datacenter ${quote(datacenter)}.`);
      }
      const planned = planServers(directory, datacenter, addresses, flags.text("node"));
      const added = planned.filter(({ isNew }) => isNew);
      const { created, notes } = await createFiles(context, directory, template, added);

      const destinations = planned.map(({ name, address }) => [name, ssh.get(address)] as const);
      await recordSsh(disk, directory, new Map(destinations));
      for (const [name, files] of created) await addAgentDirectory(disk, `${root}/${name}`, files);
      const lines = planned.map(({ name, address, isNew }) =>
        isNew
          ? `Wrote ${root}/${name} for ${address}, using the settings from ${template.path}.\n`
          : `${root}/${name} already has the address ${address}.\n`,
      );
      return { servers: planned, result: [...lines, ...notes].join("") };
    });

    const names = servers.map(({ name }) => name);
    await finishNewMachines(context, root, names, result);
    return 0;
  },
};

interface PlannedServer extends Pick<Machine, "name" | "node" | "address"> {
  readonly isNew: boolean;
}

/**
 * Returns the server for each address. A new one never gets the name of a removed one, whose
 * machine may still be running.
 *
 * @param given the name of the node, or "" for the next numbers
 * @throws {Failure} if an address or the name belongs to another machine
 */
function planServers(
  directory: ClusterDirectory,
  datacenter: string,
  addresses: readonly string[],
  given: string,
): readonly PlannedServer[] {
  const { machines, record } = directory;
  const prefix = `${prefixOf(directory, datacenter)}server-`;
  const taken = [...machines, ...record.removed].filter((one) => one.datacenter === datacenter);
  const numbers = taken.map(({ node }) => Number(/server-(\d{1,9})$/i.exec(node)?.[1] ?? 0));
  let number = Math.max(serversOf(directory, datacenter).length, ...numbers);

  return addresses.map((address) => {
    const owner = machines.find((machine) => machine.address === address);
    if (owner?.datacenter === datacenter && (given === "" || given === owner.node)) {
      return { name: owner.name, node: owner.node, address, isNew: false };
    }
    if (owner !== undefined) {
      throw new Failure(`${owner.path} already uses the address ${address}.`);
    }

    number += 1;
    const node = given || `${prefix}${number}`;
    if (!/^[a-z\d]([a-z\d-]*[a-z\d])?$/i.test(node)) {
      throw new Failure(`Invalid name ${quote(node)}: use letters, digits and hyphens`);
    }
    const name = node.startsWith(prefix) ? node : prefix + node;
    const isSame = (a: string, b: string): boolean => a.toLowerCase() === b.toLowerCase();
    if (taken.some((one) => isSame(one.node, node) || isSame(one.name, name))) {
      throw new Failure(`The name ${node} belongs to another machine, or to a removed one.`);
    }
    return { name, node, address, isNew: true };
  });
}

/** Returns the files of each server by its directory, and lines about those that it lacks. */
async function createFiles(
  context: CommandContext,
  directory: ClusterDirectory,
  template: Machine,
  servers: readonly PlannedServer[],
): Promise<{ created: ReadonlyMap<string, ReadonlyMap<string, string>>; notes: string[] }> {
  const { flags, platform } = context;
  const created = new Map<string, ReadonlyMap<string, string>>();
  if (servers.length === 0) return { created, notes: [] };
  requireOneGossipKey(directory);
  const authority = await readAuthority(context, directory);
  const defaults = await readCertificateDefaults(platform.disk, directory);
  const trusted = await readUserText(platform.disk, `${template.path}/tls/ca.pem`);
  const { datacenter } = template;
  const peers = serversOf(directory, datacenter);

  const { copied, notes } = selectFiles(directory, template);
  for (const { name, node, address } of servers) {
    const tokens = createNodeTokens(platform);
    const configs = [...copied].map(([file, original]) => {
      const text = adaptConfig(original, { node, address, tokens });
      return [file, directory.isUpgraded ? text : withJoinAddresses(text, peers)] as const;
    });
    const pair = issueCertificate(platform, authority, {
      kind: "server",
      datacenter,
      domain: defaults.domain,
      addresses: [address],
      days: readDays(flags) ?? defaults.days,
    });
    created.set(name, new Map([...configs, ["tls/ca.pem", trusted], ...keyFiles("tls", pair)]));
  }
  return { created, notes };
}

/**
 * Returns the template's files that a new server gets, and a line for each of the others.
 *
 * @throws {Failure} if the main file has a setting that two servers cannot share
 */
function selectFiles(
  directory: ClusterDirectory,
  template: Machine,
): { copied: ReadonlyMap<string, string>; notes: string[] } {
  const peers = serversOf(directory, template.datacenter);
  const copied = new Map<string, string>();
  const notes: string[] = [];
  for (const [name, text] of template.files) {
    if (name === DERIVED_FILE) continue;
    const path = `${template.path}/${name}`;
    const key = findOwnKey(path, text, template.address);
    if (key !== undefined && name === "agent.hcl") {
      throw new Failure(
        `${path} sets ${key}, which a new server cannot share. Move that setting to another file in ${template.path}. Nothing was written.`,
      );
    }
    if (key !== undefined) notes.push(`Did not copy ${path}, because it sets ${key}.\n`);
    else if (directory.isUpgraded && !peers.every(({ files }) => files.has(name))) {
      notes.push(`Did not copy ${path}, because not all servers have that file.\n`);
    } else copied.set(name, text);
  }

  if (!template.isServer) {
    notes.push(
      "These files contain no tokens or gossip key because the cluster predates this directory.\nThe server also needs a configuration like that of the others, without bootstrap_expect.\n",
    );
  }
  return { copied, notes };
}

interface NewServer {
  readonly node: string;
  readonly address: string;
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
const OWN_KEYS = /^(bootstrap(_expect)?|node_(id|name)|bind_addr|advertise_addr.*|serf_[lw]an)$/;

const adaptConfig = (text: string, server: NewServer): string =>
  OWN_LINES.reduce(
    (rest, [line, write]) => rest.replace(line, write(server)),
    text.replace(
      OWN_TOKEN,
      (_, key: keyof NodeTokens, sign: string) => key + sign + quote(server.tokens[key]),
    ),
  );

/** Returns a key that an operator has added to a server's file, and that no other can share. */
function findOwnKey(path: string, text: string, address: string): string | undefined {
  const shared = OWN_LINES.reduce((rest, [line]) => rest.replace(line, ""), text);
  const hasAddress = (value: Value): boolean =>
    JSON.stringify(toPlain(value)).includes(quote(address));
  return [...parseConfig(path, shared).entries].find(
    ([name, value]) => OWN_KEYS.test(name) || (name === "addresses" && hasAddress(value)),
  )?.[0];
}
