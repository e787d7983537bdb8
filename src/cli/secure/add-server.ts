/**
 * `rollcall secure add-server`: writes the certificate and the configuration of one more server.
 */
import { createAgentCertificate } from "../../connect/ca/index.ts";
import { messageOf } from "../../errors/index.ts";
import { parseHcl, parseJson, toPlain, type Value } from "../../hcl/index.ts";
import type { Disk } from "../../platform/index.ts";
import { checkArgumentCount, Failure, type Command } from "../command.ts";
import { flag } from "../flags.ts";
import {
  authorityFlag,
  readClusterDirectory,
  readTextFile,
  type IssuedCertificate,
} from "./cluster-directory.ts";
import {
  bindAddressOf,
  canonicalAddress,
  checkAddress,
  createNodeTokens,
  namesOfAddresses,
  nodeTokenCommand,
  quote,
  writeNewDirectory,
  type NodeTokens,
} from "./cluster-files.ts";
import { describeNewServer } from "./steps.ts";

export const secureAddServer: Command = {
  name: "secure add-server",
  usage: `
Usage: rollcall secure add-server [options] ADDRESS [DIRECTORY]

  Adds the files of one more server to the directory that "rollcall secure init"
  has written (default: secure). The server gets its own certificate and tokens,
  and the other settings of the first server. It joins the other servers, and
  never starts a cluster of its own. The command changes no existing file, and
  needs no running agent: it writes a script that creates the token.

      $ rollcall secure add-server 10.0.0.4`,
  flags: [
    authorityFlag,
    flag("text", "node", "Name of the server. Default: server-N, with the next number.", {
      value: "name",
    }),
  ],
  async run(context) {
    const { args, flags, platform, stdout } = context;
    checkArgumentCount(args, 2);
    const [given, root = "secure"] = args;
    if (given === undefined) throw new Failure("Missing ADDRESS argument");
    checkAddress(given);
    const address = canonicalAddress(given);

    const { authority, issued, configDir } = await readClusterDirectory(context, root);
    const servers = issued.filter(({ request }) => request.kind === "server");
    const [template] = servers;
    if (template === undefined) throw new Failure(`${root} contains no server.`);
    const owner = servers.find((server) => addressesOf(server).includes(address));
    if (owner !== undefined) {
      throw new Failure(
        `${root}/${owner.name} already has the address ${address}. To replace its machine, copy that directory again.`,
      );
    }
    const node = flags.text("node") || nextName(servers);
    if (!/^[a-z\d]([a-z\d-]*[a-z\d])?$/i.test(node)) {
      throw new Failure(`Invalid name ${quote(node)}: use letters, digits and hyphens`);
    }
    await checkGossipKeys(platform.disk, root, issued);

    const templateDir = `${root}/${template.name}`;
    const original = await readConfigFiles(platform.disk, templateDir);
    const peers = servers.flatMap((server) => addressesOf(server).slice(0, 1));
    const tokens = createNodeTokens(platform);
    const files = new Map<string, string>();
    for (const [name, text] of original) {
      checkShareable(`${templateDir}/${name}`, text, addressesOf(template));
      files.set(name, adaptConfig(text, { node, address, peers, tokens }));
    }

    const request = { ...template.request, ...namesOfAddresses([address]) };
    const { certificate, privateKey } = createAgentCertificate(platform, authority, request);
    files.set("tls/ca.pem", await readTextFile(platform.disk, `${template.path}/ca.pem`));
    files.set("tls/key.pem", privateKey).set("tls/certificate.pem", certificate);

    const output = `${root}/${node.startsWith("server-") ? node : `server-${node}`}`;
    await writeNewDirectory(platform.disk, output, files);

    const hasToken = [...files.values()].some((text) => text.includes(tokens.agent));
    const tokenScript = hasToken ? `${root}/operator/create-token-${node}.sh` : undefined;
    if (tokenScript !== undefined) {
      const command = nodeTokenCommand({ node, datacenter: request.datacenter, tokens });
      await platform.disk.makeDirectory(`${root}/operator`);
      await platform.disk.replace(tokenScript, Buffer.from(command));
    }

    const config = original.get("agent.hcl");
    stdout(
      describeNewServer({
        output,
        address,
        configDir,
        templateDir,
        tokenScript,
        hasConfig: config !== undefined,
        isTemplateBootstrapping: /^bootstrap_expect *= 1$/m.test(config ?? ""),
      }),
    );
    return 0;
  },
};

const addressesOf = ({ request }: IssuedCertificate): readonly string[] => [
  ...request.ipAddresses,
  ...request.dnsNames.map(canonicalAddress),
];

function nextName(servers: readonly IssuedCertificate[]): string {
  const numbers = servers.map(({ name }) => Number(/^server-(\d+)$/.exec(name)?.[1] ?? 0));
  return `server-${Math.max(servers.length, ...numbers) + 1}`;
}

/**
 * Checks that the configurations in the directory have the same gossip key.
 *
 * @throws {Failure} if a rotation of the key has changed only some of the files
 */
async function checkGossipKeys(
  disk: Disk,
  root: string,
  issued: readonly IssuedCertificate[],
): Promise<void> {
  const pathByKey = new Map<string, string>();
  for (const { name } of issued) {
    const config = (await readConfigFiles(disk, `${root}/${name}`)).get("agent.hcl") ?? "";
    const key = /^encrypt *= (".*")/m.exec(config)?.[1];
    if (key !== undefined && !pathByKey.has(key)) pathByKey.set(key, `${root}/${name}/agent.hcl`);
  }
  if (pathByKey.size <= 1) return;
  throw new Failure(
    `${[...pathByKey.values()].join(" and ")} have different values of encrypt. Set the key of rollcall keyring -list-primary in all files.`,
  );
}

/** Returns the files that an agent reads from a directory, by name. */
async function readConfigFiles(disk: Disk, directory: string): Promise<Map<string, string>> {
  const files = new Map<string, string>();
  for (const { name, kind } of (await disk.list(directory)) ?? []) {
    if (kind !== "file" || !/\.(hcl|json)$/.test(name)) continue;
    files.set(name, await readTextFile(disk, `${directory}/${name}`));
  }
  return files;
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
    [...parseConfig(path, shared)].find(
      ([name, value]) => OWN_KEYS.test(name) || (name === "addresses" && hasAddress(value)),
    ) ?? [];
  if (key === undefined) return;
  throw new Failure(
    `${path} sets ${key}, which the new server cannot share. Remove it for this command. Nothing was written.`,
  );
}

function parseConfig(path: string, text: string): ReadonlyMap<string, Value> {
  try {
    return (path.endsWith(".json") ? parseJson(text) : parseHcl(text)).entries;
  } catch (error) {
    throw new Failure(`Error reading ${path}: ${messageOf(error)}`);
  }
}
