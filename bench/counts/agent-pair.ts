/** A server and a client agent with mutual TLS, and ACLs that deny by default. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { nextAddress } from "../../test/interop/harness/addresses.ts";
import { retry } from "../mix/load.ts";
import { SecureAgent } from "../mix/secure-agent.ts";
import type { Command } from "../harness/processes.ts";

export const START_LIMIT_MS = 120_000;
const MANAGEMENT_TOKEN = "11111111-1111-4111-8111-111111111111";
const APP_TOKEN = "22222222-2222-4222-8222-222222222222";
const APP_RULES = ["key", "service", "node"]
  .map((resource) => `${resource}_prefix "" { policy = "write" }`)
  .join("\n");

/** Sends a request with an app's token. Rejects unless the status is 200. */
export const send = (agent: SecureAgent, method: string, path: string, body?: unknown) =>
  agent.http.send({ method, path, body, token: APP_TOKEN });

const directories: string[] = [];
process.on("exit", () => {
  for (const directory of directories) rmSync(directory, { recursive: true, maxRetries: 3 });
});

export class AgentPair {
  readonly server = new SecureAgent("server", 1, nextAddress());
  readonly client = new SecureAgent("client", 1, nextAddress());
  readonly agents = [this.server, this.client];
  readonly #directory: string;

  /** @param parent receives a directory with all files, until this process exits */
  constructor(parent: string) {
    this.#directory = mkdtempSync(join(parent, "rollcall-pair-"));
    directories.push(this.#directory);

    const rollcall = join(import.meta.dirname, "../../bin/rollcall");
    const options = { cwd: this.#directory, env: { PATH: process.env.PATH } };
    execFileSync(rollcall, ["tls", "ca", "create"], options);
    execFileSync(rollcall, ["tls", "cert", "create", "-server"], options);
  }

  pathOf(name: string) {
    return join(this.#directory, name);
  }

  spawn(agent: SecureAgent, command: Command) {
    const file = this.pathOf(`${agent.name}.json`);
    writeFileSync(file, JSON.stringify(this.#configOf(agent)));
    agent.start([...command, "agent", `-config-file=${file}`], this.pathOf(`${agent.name}.log`));
  }

  /** Waits for the cluster, then creates the app's token and the checks `ttl-0`, `ttl-1`, …. */
  async prepare(checkCount: number) {
    const manage = (method: string, path: string, body?: object) =>
      this.client.http.send({ method, path, body, token: MANAGEMENT_TOKEN });
    await retry(START_LIMIT_MS, () => manage("GET", "/v1/acl/token/self"));
    await manage("PUT", "/v1/acl/policy", { Name: "app", Rules: APP_RULES });
    await manage("PUT", "/v1/acl/token", { SecretID: APP_TOKEN, Policies: [{ Name: "app" }] });

    for (let i = 0; i < checkCount; i++) {
      // Lookups of `web` return three instances, whatever the number of checks.
      const Name = i < 3 ? "web" : "worker";
      const service = { ID: `${Name}-${i}`, Name, Check: { CheckID: `ttl-${i}`, TTL: "1h" } };
      await send(this.client, "PUT", "/v1/agent/service/register", service);
      await send(this.client, "PUT", `/v1/agent/check/pass/ttl-${i}`);
    }
  }

  async stop() {
    await Promise.all(this.agents.map((agent) => agent.stop("SIGKILL")));
  }

  #configOf({ name, role, address }: SecureAgent) {
    const isServer = role === "server";
    const tokens = {
      agent: MANAGEMENT_TOKEN,
      default: APP_TOKEN,
      ...(isServer && { initial_management: MANAGEMENT_TOKEN }),
    };
    return {
      node_name: name,
      bind_addr: address,
      client_addr: address,
      data_dir: this.pathOf(name),
      log_level: "WARN",
      acl: { enabled: true, default_policy: "deny", tokens },
      tls: {
        internal_rpc: {
          ca_file: this.pathOf("consul-agent-ca.pem"),
          cert_file: this.pathOf("dc1-server-consul-0.pem"),
          key_file: this.pathOf("dc1-server-consul-0-key.pem"),
          verify_incoming: true,
          verify_outgoing: true,
          verify_server_hostname: true,
        },
      },
      ...(isServer
        ? { server: true, bootstrap_expect: 1 }
        : { retry_join: [this.server.address], retry_interval: "200ms" }),
    };
  }
}
