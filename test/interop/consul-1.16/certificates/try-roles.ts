/**
 * Tries a certificate in each of its roles. The other side always has an ordinary certificate from
 * another CA, so that each role fails on its own.
 */
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:https";
import { join } from "node:path";
import { brotliDecompressSync } from "node:zlib";
import { createDirectory, eventually, http, nextAddress } from "../../harness/index.ts";
import type { Runner } from "./runners.ts";

type Files = Readonly<Record<"ca" | "cert" | "key", string>>;
export type Role = "server" | "client" | "command" | "check";

/** The PEM texts that testdata/create.sh has made, by the name of their kind. */
const KINDS = JSON.parse(
  brotliDecompressSync(readFileSync(new URL("testdata/kinds.json.br", import.meta.url))).toString(),
) as Readonly<Record<string, Files>>;
export const KIND_NAMES = Object.keys(KINDS);

const ORDINARY = "Go: ordinary";
const SERVER_NAME = "server.dc1.consul";

/** Writes the files of a kind, and returns their paths. The CA file also has the ordinary CA. */
export function writeFiles(kind: string): Files {
  const { ca, cert, key } = KINDS[kind]!;
  return {
    ca: write("ca.pem", `${ca}\n${KINDS[ORDINARY]!.ca}`),
    cert: write("cert.pem", cert),
    key: write("key.pem", key),
  };
}

function write(name: string, text: string): string {
  const path = join(createDirectory(), name);
  writeFileSync(path, text);
  return path;
}

/** Writes the configuration of an agent that verifies everything, and returns its path. */
export function writeConfig(role: "server" | "client", { ca, cert, key }: Files): string {
  const settings = {
    server: role === "server",
    data_dir: createDirectory(),
    bind_addr: "127.0.0.1",
    disable_update_check: true,
    enable_agent_tls_for_checks: true,
    connect: { enabled: false },
    performance: { rpc_hold_timeout: "1ms" },
    ports: { https: role === "server" ? 8501 : -1, dns: -1, grpc: -1, grpc_tls: -1, serf_wan: -1 },
    tls: {
      defaults: { ca_file: ca, cert_file: cert, key_file: key, verify_incoming: true },
      internal_rpc: { verify_outgoing: true, verify_server_hostname: true },
    },
  };
  return write("agent.json", JSON.stringify(settings));
}

/** Returns the roles in which a kind of certificate works. */
export async function tryRoles(runner: Runner, kind: string): Promise<Role[]> {
  const files = writeFiles(kind);
  const ordinary = { ...writeFiles(ORDINARY), ca: files.ca };
  await using server = await runner.startAgent("server", writeConfig("server", files));
  await using peer = await runner.startAgent("server", writeConfig("server", ordinary));

  const roles: Role[] = [];
  if (server && (await clientReaches(runner, server.address, ordinary))) roles.push("server");
  if (peer && (await clientReaches(runner, peer.address, files))) roles.push("client");
  if (peer && (await commandReaches(runner, peer.address, files))) roles.push("command");
  if (peer && (await checkPasses(peer.address, kind))) roles.push("check");
  return roles;
}

async function clientReaches(runner: Runner, server: string, files: Files): Promise<boolean> {
  await using client = await runner.startAgent("client", writeConfig("client", files));
  if (client === undefined) return false;

  await http(client.address, `/v1/agent/join/${server}`, { method: "PUT" });
  const { status } = await eventually(
    "the client agent knows the server",
    () => http(client.address, "/v1/status/peers"),
    ({ body }) => !body.includes("No known Consul servers"),
  );
  return status === 200;
}

async function commandReaches(runner: Runner, server: string, files: Files): Promise<boolean> {
  const { code } = await runner.runCommand([
    "members",
    `-http-addr=https://${server}:8501`,
    `-tls-server-name=${SERVER_NAME}`,
    `-ca-file=${files.ca}`,
    `-client-cert=${files.cert}`,
    `-client-key=${files.key}`,
  ]);
  return code === 0;
}

async function checkPasses(agent: string, kind: string): Promise<boolean> {
  // All PEM kinds have the same certificate. Only the agent's CA file differs for a check, because
  // the format of the target's files is not visible in a handshake.
  const { cert, key } = KINDS[kind.startsWith("PEM") ? "PEM: text before the blocks" : kind]!;
  const address = nextAddress();
  await using target = createServer({ cert, key, ciphers: "DEFAULT:@SECLEVEL=0" }, (_, response) =>
    response.end(),
  );
  await once(target.listen(8443, address), "listening");

  const check = { HTTP: `https://${address}:8443`, TLSServerName: SERVER_NAME, Interval: "1s" };
  const body = JSON.stringify({ Name: "target", ...check });
  await http(agent, "/v1/agent/check/register", { method: "PUT", body });
  const checks = await eventually(
    "the check has run",
    async () =>
      (await http(agent, "/v1/agent/checks")).json() as {
        target: Record<"Status" | "Output", string>;
      },
    (found) => found.target.Output !== "",
  );
  return checks.target.Status === "passing";
}
