/**
 * The agents of a long run, and the timers that make it affordable. A year has 630 million
 * heartbeats of Raft for each follower, so the agents work only during the first moments of each
 * step of twelve hours. Most timers that are due later fire at the start of the next step, in their
 * order. Clocks never jump, and the network never sleeps. The timeouts of Raft, gossip and
 * autopilot are longer than a step.
 *
 * dc1 has three servers, and clients with `auto_encrypt` and `auto_config`. dc2 has one server with
 * an intermediate CA. All use ACLs, TLS and gossip encryption.
 */
import { createAgentAuthority, createAgentCertificate } from "../../../src/mesh/ca/index.ts";
import type { Clock } from "../../../src/platform/index.ts";
import type { ServerRules } from "../../../src/server/index.ts";
import { pemOf, signJwt } from "../../../src/server/login/testkit.ts";
import { httpClient, type SendHttp } from "../harness/http-client.ts";
import { Violation } from "../checkers/invariants.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";
import { faultWorld } from "../harness/fault-world.ts";

// Before the simulated clock starts: loading takes real time.
import "../../../src/agent/auto-config/index.ts";
import "../../../src/server/ca/index.ts";
import "../../../src/server/login/index.ts";
import "../../../src/server/peering/index.ts";

export const DAY_MS = 86_400_000;
export const STEP_MS = DAY_MS / 2;
/**
 * The postponed timers of a step fire within this time. Other timers fire on time until `AWAKE_MS`.
 */
const SPREAD_MS = 100;
const AWAKE_MS = 150;
/**
 * The range of delays whose timers may be postponed. Shorter timers are parts of some work, and
 * longer ones are rare, so both fire on time.
 */
const SHORT_MS = 20;
const LONG_MS = 3_600_000;
/** The lease of a leader is 17 hours then. */
const RAFT_MULTIPLIER = 120_000;

function steppingClock(clock: Clock): Clock {
  return {
    now: () => clock.now(),
    wallMs: () => clock.wallMs(),
    stopDuring: (work) => clock.stopDuring?.(work),
    after(delayMs, fire) {
      const phaseMs = (clock.now() + delayMs) % STEP_MS;
      const isPostponed = delayMs > SHORT_MS && delayMs < LONG_MS && phaseMs > AWAKE_MS;
      const lateMs = isPostponed ? STEP_MS - phaseMs + (SPREAD_MS * phaseMs) / STEP_MS : 0;
      return clock.after(delayMs + lateMs, fire);
    },
  };
}

const ROOT = "11111111-1111-4111-8111-111111111111";
const gossip = (pool: string): string =>
  `gossip_${pool} { probe_interval = "12h" probe_timeout = "6h" gossip_interval = "100ms" }`;
const COMMON = `ca_file = "/tls/ca.pem" verify_outgoing = true ${gossip("lan")}`;
const SHARED = `verify_server_hostname = true primary_datacenter = "dc1"
  encrypt = "${Buffer.alloc(16, 1).toString("base64")}"
  acl { enabled = true default_policy = "deny" enable_token_replication = true
        tokens { initial_management = "${ROOT}" agent = "${ROOT}" replication = "${ROOT}" } }`;
/**
 * A renewal is due at the latest when a tenth of the lifetime is left, which must be more than a
 * step.
 */
const LIFETIMES = 'leaf_cert_ttl = "168h" intermediate_cert_ttl = "504h"';
const SERVER = `${SHARED} connect { enabled = true ca_config { ${LIFETIMES} } }
  ${gossip("wan")} retry_join_wan = ["10.0.0.1"]
  cert_file = "/tls/cert.pem" key_file = "/tls/key.pem" verify_incoming_rpc = true
  raft_snapshot_threshold = 100 raft_trailing_logs = 50
  autopilot { last_contact_threshold = "24h" }
  backup { path = "/backups" interval = "24h" retain = 3 }`;
const PRIMARY = `${SERVER} bootstrap_expect = 3 auto_encrypt { allow_tls = true }
  peering { enabled = true }
  auto_config { authorization { enabled = true static {
    jwt_validation_pub_keys = [${JSON.stringify(pemOf("rsa"))}] } } }`;
/** The settings of each kind of agent, by the first letter of its name. */
const SETTINGS: Readonly<Record<string, string>> = {
  s: PRIMARY,
  t: `${SERVER} datacenter = "dc2" bootstrap = true`,
  e: `${SHARED} auto_encrypt { tls = true }`,
  a: 'auto_config { enabled = true intro_token_file = "/tls/jwt" server_addresses = ["10.0.0.1"] }',
};

export class LongRunAgents implements AsyncDisposable {
  readonly world;
  /** The running agents, by name. */
  readonly all = new Map<string, SimAgent>();
  readonly #authority;
  /**
   * The HTTP clients: one for the blocking queries to each agent, and one for all other requests. A
   * client keeps only one connection to each agent.
   */
  readonly #clients = new Map<string, SendHttp>();

  constructor(seed: string, rules: Partial<ServerRules>) {
    const stretch = { clockOf: steppingClock, raftMultiplier: RAFT_MULTIPLIER };
    this.world = faultWorld(seed, { hcl: COMMON, stretch, rulesOf: () => rules });
    this.#authority = createAgentAuthority(this.world, { days: 1825 });
  }

  get servers(): readonly SimAgent[] {
    return [...this.all.values()].filter(({ isServer }) => isServer);
  }

  get(name: string): SimAgent {
    const agent = this.all.get(name);
    if (agent === undefined) throw new Error(`${name} is not running`);
    return agent;
  }

  /**
   * Starts an agent.
   *
   * @param days for which the certificate file of a server is valid
   */
  async add(name: string, days = 0): Promise<void> {
    const { world } = this;
    const isServer = /^[st]/.test(name);
    const ports = `ports { dns = -1 grpc_tls = ${name === "s1" ? 8503 : -1} }`;
    const agent = world.add(name, { isServer, hcl: `${ports} ${SETTINGS[name.charAt(0)]}` });
    if (!name.startsWith("t")) agent.peers = ["10.0.0.1"];
    this.all.set(name, agent);
    await writeFile(agent, "ca.pem", this.#authority.certificate);
    // Renewals must not need it.
    const iat = Math.floor(world.clock.wallMs() / 1000);
    await writeFile(agent, "jwt", signJwt({ iat, exp: iat + (4 * DAY_MS) / 1000 }));
    if (isServer) await this.writeCertificate(agent, days);
    await agent.start();
    if (!agent.isUp) throw new Violation(`${name} does not start: ${agent.exitMessage}`);
  }

  async remove(name: string): Promise<void> {
    const agent = this.get(name);
    this.all.delete(name);
    await agent.leave();
    this.world.forget(agent);
  }

  /** Replaces the certificate files of a server, as its operator does. */
  async writeCertificate(server: SimAgent, days: number): Promise<void> {
    const datacenter = server.name.startsWith("t") ? "dc2" : "dc1";
    const request = { kind: "server", datacenter, domain: "consul", days } as const;
    const { certificate, privateKey } = createAgentCertificate(
      this.world,
      this.#authority,
      request,
    );
    await writeFile(server, "cert.pem", certificate);
    await writeFile(server, "key.pem", privateKey);
  }

  /** Sends a request such as `PUT /v1/kv/a`. */
  send(name: string, request: string, body?: unknown, token = ROOT) {
    const [method = "", path = ""] = request.split(" ");
    const headers = { "X-Consul-Token": token, Connection: "keep-alive" };
    const call = { host: this.get(name).host, method, path, headers, timeoutMs: 4 * DAY_MS };
    const kind = path.includes("index=") ? name : "";
    const send = this.#clients.get(kind) ?? httpClient(this.world, "10.0.9.1");
    this.#clients.set(kind, send);
    return send({ ...call, ...(body !== undefined && { body: JSON.stringify(body) }) });
  }

  /**
   * Returns the JSON of the response; null for status 404.
   *
   * @throws {Violation} for other errors
   */
  async json<T>(...args: Parameters<LongRunAgents["send"]>): Promise<T> {
    const response = await this.send(...args);
    if (response?.status === 404) return null as T;
    if (response?.status === 200) return JSON.parse(response.body || "null") as T;
    throw new Violation(`${args[0]} ${args[1]}: ${response?.status} ${response?.body}`);
  }

  /** Resolves at the next step, when the agents have caught up with their timers. */
  nextStep(): Promise<void> {
    return this.world.sleep(STEP_MS - (this.world.clock.now() % STEP_MS) + SPREAD_MS + 10);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.world.end();
  }
}

async function writeFile({ disk }: SimAgent, name: string, text: string): Promise<void> {
  await disk.makeDirectory("/tls");
  await disk.replace(`/tls/${name}`, Buffer.from(text));
}
