/** A server and a client agent with mutual TLS, and ACLs that deny by default. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { nextAddress } from "../../test/interop/harness/addresses.ts";
import { parseLayout, Starter, type Place } from "../../test/interop/harness/starter.ts";
import { retry } from "../mix/load.ts";
import { SecureAgent } from "../mix/secure-agent.ts";
import { mutualTlsOf } from "../harness/measured-agent.ts";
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

export class AgentPair extends Starter<SecureAgent> {
  readonly server: SecureAgent;
  readonly client: SecureAgent;
  readonly #directory: string;

  /** @param parent receives a directory with all files, until this process exits */
  constructor(parent: string) {
    super();
    this.add(parseLayout("server-1 client-1"), { addressOf: nextAddress });
    [this.server, this.client] = [this.agent("server-1"), this.agent("client-1")];
    this.#directory = mkdtempSync(join(parent, "rollcall-pair-"));
    directories.push(this.#directory);

    const rollcall = join(import.meta.dirname, "../../bin/rollcall");
    const options = { cwd: this.#directory, env: { PATH: process.env.PATH } };
    execFileSync(rollcall, ["tls", "ca", "create"], options);
    execFileSync(rollcall, ["tls", "cert", "create", "-server"], options);
  }

  protected create(place: Place) {
    return new SecureAgent(place);
  }

  pathOf(name: string) {
    return join(this.#directory, name);
  }

  spawn(agent: SecureAgent, command: Command) {
    agent.startWith(command, this.pathOf(agent.name), this.#configOf(agent));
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

  #configOf({ name, role }: SecureAgent) {
    const isServer = role === "server";
    const tokens = {
      agent: MANAGEMENT_TOKEN,
      default: APP_TOKEN,
      ...(isServer && { initial_management: MANAGEMENT_TOKEN }),
    };
    const tls = mutualTlsOf(this.#directory, "dc1-server-consul-0");
    return {
      data_dir: this.pathOf(name),
      log_level: "WARN",
      acl: { enabled: true, default_policy: "deny", tokens },
      tls: { internal_rpc: { ...tls, verify_server_hostname: true } },
      ...(!isServer && { retry_interval: "200ms" }),
    };
  }
}
