/**
 * `rollcall tls cert create`: creates a certificate for an agent, or for commands that connect to
 * one.
 */
import { PEM_TEXT, readUserText } from "../../limits/index.ts";
import { createAgentCertificate, type AgentCertificateKind } from "../../mesh/ca/index.ts";
import type { Disk } from "../../platform/index.ts";
import { Failure, prefixErrors, type Command } from "../base/command.ts";
import { flag } from "../base/flags.ts";
import {
  authorityFiles,
  DEFAULT_DOMAIN,
  existingFile,
  filesAt,
  saveKeyPair,
  type KeyPairFiles,
} from "./certificate-files.ts";

const DEFAULT_DAYS = 365;
const KINDS: readonly AgentCertificateKind[] = ["server", "client", "cli"];

const SERVER_WARNING = `==> WARNING: Server Certificates grants authority to become a
    server and access all state in the cluster including root keys
    and all ACL tokens. Do not distribute them to production hosts
    that are not server nodes. Store them as securely as CA keys.
`;

export const tlsCertCreate: Command = {
  name: "tls cert create",
  usage: `
Usage: rollcall tls cert create [options]

  Creates a private key and a certificate signed by the CA from "rollcall tls ca
  create". Files are numbered, so existing ones are never overwritten.

      $ rollcall tls cert create -client
      ==> Using consul-agent-ca.pem and consul-agent-ca-key.pem
      ==> Saved dc1-client-consul-0.pem
      ==> Saved dc1-client-consul-0-key.pem`,
  flags: [
    flag(
      "list",
      "additional-dnsname",
      "Additional DNS name for the agent. localhost is always included. Can be repeated.",
      { value: "name" },
    ),
    flag(
      "list",
      "additional-ipaddress",
      "Additional IP address for the agent. 127.0.0.1 is always included. Can be repeated.",
      { value: "address" },
    ),
    flag("text", "ca", "CA certificate file. Default: <domain>-agent-ca.pem.", {
      value: "file",
    }),
    flag("bool", "cli", "Create a certificate for CLI commands that connect to an agent."),
    flag("bool", "client", "Create a certificate for a client agent."),
    flag("int", "days", "Certificate lifetime in days. Default: 365."),
    flag("text", "dc", "The agent's datacenter. Default: dc1.", { value: "datacenter" }),
    flag("text", "domain", "The cluster's DNS domain. Default: consul.", { value: "domain" }),
    flag("text", "key", "CA private key file. Default: <domain>-agent-ca-key.pem.", {
      value: "file",
    }),
    flag(
      "text",
      "node",
      "The server's node name. Used with -server. Adds <node>.server.<datacenter>.<domain> as a DNS name, which mesh gateways require.",
      { value: "name" },
    ),
    flag("bool", "server", "Create a certificate for a server."),
  ],
  async run(context) {
    const { flags, platform, stdout } = context;
    const { disk } = platform;
    const [kind, ...others] = KINDS.filter((name) => flags.bool(name));
    if (kind === undefined || others.length > 0) {
      throw new Failure("Please provide either -server, -client, or -cli");
    }
    const node = flags.text("node");
    if (node !== "" && kind !== "server") throw new Failure("-node requires -server");
    const domain = flags.text("domain") || DEFAULT_DOMAIN;
    const datacenter = flags.text("dc") || "dc1";
    const defaults = authorityFiles(domain);
    const empty = ["ca", "key"].find((name) => flags.has(name) && flags.text(name) === "");
    if (empty !== undefined) throw new Failure(`Please provide the ${empty}`);
    const certificateFile = flags.text("ca") || defaults.certificate;
    const keyFile = flags.text("key") || defaults.privateKey;
    const authority = {
      certificate: await prefixErrors(
        "Error reading CA",
        readUserText(disk, certificateFile, PEM_TEXT),
      ),
      privateKey: await prefixErrors("Error reading CA key", readUserText(disk, keyFile, PEM_TEXT)),
    };
    if (kind === "server") stdout(SERVER_WARNING);
    stdout(`==> Using ${certificateFile} and ${keyFile}\n`);
    const pair = createAgentCertificate(platform, authority, {
      kind,
      datacenter,
      domain,
      node,
      days: flags.has("days") ? flags.int("days") : DEFAULT_DAYS,
      dnsNames: flags.list("additional-dnsname"),
      ipAddresses: flags.list("additional-ipaddress"),
    });
    const files = await findFreeFiles(disk, `${datacenter}-${kind}-${domain}`);
    await saveKeyPair(context, files, pair);
    return 0;
  },
};

/** Returns the first numbered files of which neither exists. */
async function findFreeFiles(disk: Disk, prefix: string): Promise<KeyPairFiles> {
  for (let number = 0; ; number += 1) {
    const files = filesAt(`${prefix}-${number}`);
    if ((await existingFile(disk, files)) === undefined) return files;
  }
}
