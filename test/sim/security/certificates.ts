/**
 * Simulates a datacenter in which all connections between agents use TLS, while certificates expire
 * and are replaced, an authority is removed, clocks jump, and clients are isolated for longer than
 * their certificates are valid.
 *
 * Three servers and a client have certificate files, which an operator replaces; two clients have
 * certificates that the servers issue (`auto_encrypt`). Weeks pass within minutes, because the wall
 * clocks of all hosts jump forward together. The checks, besides those of certificate-holders.ts:
 *
 * 1. After each event, every agent can reach the leader again within three minutes, without help.
 * 2. Then each client with `auto_encrypt` has a valid certificate.
 * 3. No acknowledged write is lost.
 */
import { createAgentAuthority, createAgentCertificate } from "../../../src/mesh/ca/index.ts";
import { parseTime, wallMsOf } from "../../../src/encoding/go/index.ts";
import { SimRandom } from "../../../src/platform/sim/index.ts";
import { CertificateHolders, type AgentAuthority, type Holder } from "./certificate-holders.ts";
import { httpClient } from "../harness/http-client.ts";
import { Violation } from "../checkers/invariants.ts";
import { pick } from "../harness/pick.ts";
import { type FaultWorld, faultWorld } from "../harness/fault-world.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

// Before the simulated clock starts: loading takes real time.
import "../../../src/agent/auto-config/index.ts";
import "../../../src/server/ca/index.ts";

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
/** The lifetime of an issued certificate, which is Consul's default. */
const ISSUED_MS = 72 * HOUR_MS;
const FILE_DAYS = 365;

const EVENTS = [
  "expired server certificate",
  "another authority",
  "clock jump",
  "late clock",
  "isolated clients",
  "new root",
  "restarts",
] as const;
type EventKind = (typeof EVENTS)[number];
const EVENT_COUNT = 4;

const START_MS = 120_000;
const RECOVERY_MS = 180_000;
const RESTART_MS = 1500;
const STEP_MS = 2000;
const TIMEOUT_MS = 8000;
/**
 * The wait after a file has changed. It is longer than the interval at which agents read their
 * files.
 */
const FILES_READ_MS = 21_000;

const FILES = 'ca_file = "/tls/ca.pem" cert_file = "/tls/cert.pem" key_file = "/tls/key.pem"';
const VERIFY = "verify_incoming = true verify_outgoing = true verify_server_hostname = true";
const COMMON =
  "ports { serf_wan = -1 dns = -1 } disable_coordinates = true performance { raft_multiplier = 2 } " +
  // Clocks jump by weeks before a restart.
  'server_rejoin_age_max = "87600h"';
const KINDS = {
  server: `${COMMON} ${FILES} ${VERIFY} bootstrap_expect = 3 auto_encrypt { allow_tls = true }`,
  client: `${COMMON} ${FILES} ${VERIFY}`,
  issued: `${COMMON} ca_file = "/tls/ca.pem" ${VERIFY} auto_encrypt { tls = true }`,
} as const;
const AGENTS = [
  ["s1", "server"],
  ["s2", "server"],
  ["s3", "server"],
  ["c1", "client"],
  ["c2", "issued"],
  ["c3", "issued"],
] as const;

export interface CertificatesResult {
  /**
   * The description of the violation, with the events before it. Undefined if the run found none.
   */
  readonly violation: string | undefined;
  readonly simulatedMs: number;
  /** The number of acknowledged writes. */
  readonly operations: number;
  readonly elections: number;
  /** Responses to holders of certificates, and connections that were refused. */
  readonly accepted: number;
  readonly refused: number;
}

export async function runCertificates({
  seed,
}: {
  readonly seed: number | string;
}): Promise<CertificatesResult> {
  const run = new CertificatesRun(String(seed));
  let violation: string | undefined;
  try {
    await run.run();
  } catch (error) {
    violation = error instanceof Violation ? error.message : `${(error as Error).stack}`;
  }
  return run.end(violation);
}

class CertificatesRun {
  readonly #world: FaultWorld;
  readonly #random: SimRandom;
  readonly #agents: readonly SimAgent[];
  readonly #issued: readonly SimAgent[];
  readonly #timeline: string[] = [];
  readonly #written: string[] = [];
  readonly #startedMs: number;
  #authority: AgentAuthority;
  #holders: CertificateHolders | undefined;
  #elections = 0;
  #rootCount = 0;
  #isStopped = false;

  constructor(seed: string) {
    this.#world = faultWorld(seed, {
      latencyMs: 20,
      onEvent: (agent, event) => {
        if (event === "is leader") this.#elections += 1;
        // Like an init system: an agent does not start while its files are being replaced.
        if (event === "exited") this.#world.clock.after(RESTART_MS, () => void agent.start());
      },
    });
    this.#startedMs = this.#world.clock.now();
    this.#random = new SimRandom(`${seed} certificates`);
    this.#authority = this.#newAuthority();
    this.#agents = AGENTS.map(([name, kind]) => this.#world.add(name, { hcl: KINDS[kind] }));
    for (const agent of this.#agents) agent.peers = this.#world.servers.map(({ host }) => host);
    this.#issued = this.#agents.filter((_agent, place) => AGENTS[place]?.[1] === "issued");
  }

  async run(): Promise<void> {
    const { clock } = this.#world;
    await this.#writeAuthorities(this.#authority);
    for (const agent of this.#agents) await this.#renewFiles(agent);
    await clock.until(this.#world.startAll(), START_MS);
    await this.#waitUntilWorking("the start");
    this.#holders = new CertificateHolders({
      world: this.#world,
      random: this.#random.fork("holders"),
      servers: this.#world.servers,
      holders: this.#createHolders(),
    });
    void this.#write(this.#random.fork("writer"));
    for (let left = EVENT_COUNT; left > 0; left -= 1) {
      const kind = pick(this.#random, EVENTS);
      await this.#happen(kind);
      await this.#waitUntilWorking(kind);
    }
    // All connections are new then.
    await this.#happen("restarts");
    await this.#waitUntilWorking("the last restart");
    await this.#checkWrites();
  }

  async end(violation: string | undefined): Promise<CertificatesResult> {
    this.#isStopped = true;
    this.#holders?.stop();
    const simulatedMs = this.#world.clock.now() - this.#startedMs;
    await this.#world.end();
    return {
      violation: violation && [violation, ...this.#timeline].join("\n"),
      simulatedMs,
      operations: this.#written.length,
      elections: this.#elections,
      ...(this.#holders?.counts ?? { accepted: 0, refused: 0 }),
    };
  }

  async #happen(kind: EventKind): Promise<void> {
    const { clock, network } = this.#world;
    const random = this.#random;
    switch (kind) {
      case "expired server certificate": {
        const server = pick(random, this.#world.servers);
        await this.#renewFiles(server, 1 / 24);
        await clock.run(FILES_READ_MS);
        this.#pass(2 * HOUR_MS);
        if (random.chance(0.5)) await this.#restart([server]);
        await this.#runFor(60_000);
        this.#log(`${server.name} gets another certificate`);
        return this.#renewFiles(server);
      }
      case "another authority":
        return this.#replaceAuthority();
      case "clock jump": {
        const agent = pick(random, this.#agents);
        const byMs = Math.round((random.float() - 0.5) * 8 * ISSUED_MS);
        this.#log(`the clock of ${agent.name} jumps by ${Math.round(byMs / HOUR_MS)} h`);
        network.links.jumpWall(agent.host, byMs);
        await this.#runFor(60_000);
        if (random.chance(0.5)) await this.#restart([pick(random, this.#agents)]);
        await this.#runFor(60_000);
        this.#log(`the clock of ${agent.name} is right again`);
        network.links.jumpWall(agent.host, -byMs);
        return;
      }
      case "late clock": {
        // The certificate of the client expires, but only for the servers.
        const client = pick(random, this.#issued);
        const lateMs = ISSUED_MS + HOUR_MS;
        this.#log(`the clock of ${client.name} stands still`);
        this.#pass(lateMs);
        network.links.jumpWall(client.host, -lateMs);
        await this.#restart(this.#world.servers);
        await this.#waitUntilWorking(kind);
        network.links.jumpWall(client.host, lateMs);
        return;
      }
      case "isolated clients": {
        using _partition = this.#isolateClients();
        await this.#runFor(20_000);
        this.#pass(ISSUED_MS * 2 * random.float());
        if (random.chance(0.3)) await this.#replaceAuthority();
        await this.#runFor(90_000);
        this.#log("the partition heals");
        return;
      }
      case "new root": {
        using _partition = random.chance(0.5) ? this.#isolateClients() : undefined;
        await this.#rotateRoot();
        this.#pass(ISSUED_MS * 2 * random.float());
        await this.#runFor(60_000);
        return;
      }
      case "restarts":
        return this.#restart(random.chance(0.5) ? this.#world.servers : this.#agents);
    }
  }

  /** Lets the time pass on all hosts at once. */
  #pass(durationMs: number): void {
    this.#log(`${Math.round(durationMs / HOUR_MS)} hours pass`);
    this.#world.clock.jumpWall(durationMs);
  }

  /** Runs for a random time up to this one. */
  #runFor(maxMs: number): Promise<void> {
    return this.#world.clock.run(maxMs * this.#random.float());
  }

  #isolateClients(): Disposable {
    const clients = this.#agents.filter(({ isServer }) => !isServer);
    const isolated = clients.filter(() => this.#random.chance(0.7));
    this.#log(`isolated: ${isolated.map(({ name }) => name).join(", ")}`);
    const others = this.#agents.filter((agent) => !isolated.includes(agent));
    const hostsOf = (agents: readonly SimAgent[]): string[] => agents.map(({ host }) => host);
    return this.#world.network.links.partition(hostsOf(isolated), hostsOf(others));
  }

  async #restart(agents: readonly SimAgent[]): Promise<void> {
    this.#log(`restart of ${agents.map(({ name }) => name).join(", ")}`);
    for (const agent of agents) agent.crash();
    await this.#world.clock.run(RESTART_MS);
    // A client waits there for its certificate.
    for (const agent of agents) void agent.start();
  }

  /**
   * Replaces the authority of all files in the steps of
   * docs/runbooks/renew-certificates.md#rotate-the-agent-ca.
   */
  async #replaceAuthority(): Promise<void> {
    const previous = this.#authority;
    const next = this.#newAuthority();
    this.#log("agents accept another authority too");
    await this.#writeAuthorities(previous, next);
    await this.#world.clock.run(FILES_READ_MS);
    this.#log("agents get certificates of the other authority");
    this.#authority = next;
    for (const agent of this.#agents) {
      await this.#renewFiles(agent);
      await this.#runFor(5000);
    }
    await this.#world.clock.run(FILES_READ_MS);
    this.#log("the previous authority is removed");
    await this.#writeAuthorities(next);
    previous.removedAtMs = this.#world.clock.now();
  }

  /** Creates another root of the service mesh, which signs the certificates of clients. */
  async #rotateRoot(): Promise<void> {
    this.#rootCount += 1;
    const PrivateKeyBits = this.#rootCount % 2 === 0 ? 256 : 384;
    const Config = { PrivateKeyType: "ec", PrivateKeyBits };
    const body = JSON.stringify({ Provider: "consul", Config });
    const sent = this.#call(
      pick(this.#random, this.#world.servers),
      "PUT /v1/connect/ca/configuration",
      body,
    );
    const response = await this.#world.clock.until(sent);
    this.#log(`rotation of the root: ${response?.status} ${response?.body}`);
  }

  #newAuthority(): AgentAuthority {
    const { certificate, privateKey } = createAgentAuthority(this.#world, { days: 3650 });
    return { certificate, privateKey, removedAtMs: Infinity };
  }

  async #writeAuthorities(...authorities: readonly AgentAuthority[]): Promise<void> {
    const text = authorities.map(({ certificate }) => certificate).join("");
    for (const agent of this.#agents) await writeFile(agent, "ca.pem", text);
  }

  async #renewFiles(agent: SimAgent, days = FILE_DAYS): Promise<void> {
    const kind = agent.isServer ? "server" : "client";
    const { certificate, privateKey } = this.#newPair(kind, this.#authority, days);
    await writeFile(agent, "cert.pem", certificate);
    if (this.#holders !== undefined) await this.#runFor(2000);
    await writeFile(agent, "key.pem", privateKey);
  }

  #newPair(kind: "server" | "client", authority: AgentAuthority, days: number) {
    const request = { kind, datacenter: "dc1", domain: "consul", days };
    return createAgentCertificate(this.#world, authority, request);
  }

  #createHolders(): readonly Holder[] {
    const foreign: AgentAuthority = { ...this.#newAuthority(), removedAtMs: 0 };
    const holder = (name: string, authority: AgentAuthority, days: number): Holder => ({
      name,
      usesTls: true,
      pair: this.#newPair("server", authority, days),
      authority,
      expiresAtWallMs: this.#world.clock.wallMs() + days * DAY_MS,
    });
    const nothing = { pair: undefined, authority: undefined, expiresAtWallMs: 0 };
    return [
      { name: "a peer without TLS", usesTls: false, ...nothing },
      { name: "a peer without a certificate", usesTls: true, ...nothing },
      holder("a certificate of a foreign authority", foreign, FILE_DAYS),
      holder("a certificate for a day", this.#authority, 1),
      holder("a certificate of the first authority", this.#authority, FILE_DAYS),
    ];
  }

  async #write(random: SimRandom): Promise<void> {
    for (let count = 1; !this.#isStopped; count += 1) {
      await this.#world.sleep(1000 * random.float());
      const { host } = pick(random, this.#agents);
      const key = `w/${count}`;
      const send = httpClient(this.#world, "10.0.9.2");
      const call = { host, method: "PUT", path: `/v1/kv/${key}`, timeoutMs: TIMEOUT_MS };
      if ((await send(call))?.body === "true") this.#written.push(key);
    }
  }

  async #checkWrites(): Promise<void> {
    const written = [...this.#written];
    const read = this.#call(pick(this.#random, this.#agents), "GET /v1/kv/w/?keys&consistent");
    const response = await this.#world.clock.until(read);
    const keys = new Set(JSON.parse(response?.body ?? "[]") as readonly string[]);
    const lost = written.filter((key) => !keys.has(key));
    if (lost.length > 0) throw new Violation(`lost writes: ${lost.join(", ")}`);
  }

  /**
   * Runs the simulation until all agents work again after an event.
   *
   * @throws {Violation} if an agent does not recover in time
   */
  async #waitUntilWorking(event: string): Promise<void> {
    const { clock } = this.#world;
    const end = clock.now() + RECOVERY_MS;
    for (;;) {
      if (this.#holders?.violation !== undefined) throw this.#holders.violation;
      const found = await clock.until(
        Promise.all(this.#agents.map((agent) => this.#faultOf(agent))),
      );
      const faults = found.filter((fault) => fault !== undefined);
      if (faults.length === 0) return;
      if (clock.now() > end) {
        throw new Violation(`no recovery after ${event}: ${faults.join("; ")}`);
      }
      await clock.run(STEP_MS);
    }
  }

  async #faultOf(agent: SimAgent): Promise<string | undefined> {
    const { name } = agent;
    const read = await this.#call(agent, "GET /v1/kv/w/?keys&consistent");
    if (read?.status !== 200 && read?.status !== 404) {
      return `${name}: ${read === undefined ? "no response" : read.body}`;
    }
    if (!this.#issued.includes(agent)) return undefined;
    const self = await this.#call(agent, "GET /v1/agent/self");
    const expiry = /"expiry of [^"]*\/id\/c\d": ?"([^"]+)"/.exec(self?.body ?? "")?.[1] ?? "";
    const expires = parseTime(expiry);
    const isValid = expires !== undefined && wallMsOf(expires) > this.#world.clock.wallMs();
    return isValid ? undefined : `${name}: its certificate expired at ${expiry}`;
  }

  #call(agent: SimAgent, request: string, body = "") {
    return this.#world.http(agent, request, { timeoutMs: TIMEOUT_MS, ...(body && { body }) });
  }

  #log(text: string): void {
    const atS = Math.round((this.#world.clock.now() - this.#startedMs) / 1000);
    this.#timeline.push(`${atS} s: ${text}`);
  }
}

async function writeFile({ disk }: SimAgent, name: string, text: string): Promise<void> {
  await disk.makeDirectory("/tls");
  await disk.replace(`/tls/${name}`, Buffer.from(text));
}
