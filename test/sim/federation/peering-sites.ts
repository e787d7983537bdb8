/**
 * The two kinds of datacenters in `peering.ts`. One has complete agents. The other has the real
 * state stores, peering code, TLS and gRPC, but a model in place of Raft and gossip, and is much
 * faster.
 */
import { generateKeyPairSync } from "node:crypto";
import { testConfig } from "../../../src/config/testkit.ts";
import { decodeConfigEntry } from "../../../src/mesh/config-entries/index.ts";
import { createCertificateRequest, spiffeUri } from "../../../src/mesh/csr/index.ts";
import { RollcallError } from "../../../src/errors/index.ts";
import { readStream, requestText } from "../../../src/http/testkit.ts";
import { testMemory } from "../../../src/limits/testkit.ts";
import {
  DeregisterRequest,
  jsonDecoder,
  peeringServerName,
  RegisterRequest,
  type Command,
} from "../../../src/model/index.ts";
import {
  DisposableScope,
  noLogger,
  noMeter,
  onThreads,
  type Platform,
} from "../../../src/platform/index.ts";
import {
  ProcessLifetime,
  processPlatform,
  simPlatform,
  type SimPlatform,
  type SimRandom,
} from "../../../src/platform/sim/index.ts";
import type { Delegate } from "../../../src/rpc/index.ts";
import { authorityUnderTest } from "../../../src/server/ca/testkit.ts";
import { valueOf, type CaContext } from "../../../src/server/endpoints/index.ts";
import {
  createPeeringContext,
  type PeeringParts,
} from "../../../src/server/start/peering-context.ts";
import { configEntryCommand, Store, type ApplyResult } from "../../../src/server/state/index.ts";
import { loadTls, TlsConfigurator } from "../../../src/tls/index.ts";
import { StoreInvariants } from "../../../src/agent/simulation/store-invariants.testkit.ts";
import { pick } from "../harness/pick.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";
import { faultWorld } from "../harness/fault-world.ts";
// Before the simulated clock starts: loading takes real time.
import "../../../src/server/peering/index.ts";

export interface Site {
  /** The state of the leader; undefined while there is none. */
  readonly store: Store | undefined;
  /**
   * Sends a request of the HTTP API.
   *
   * @returns the body of the response; undefined after an error, which can have had an effect
   */
  send(method: string, path: string, body?: object): Promise<string | undefined>;
  changeLeader(): Promise<void>;
  /**
   * Takes a snapshot of the datacenter.
   *
   * @returns a function that restores the snapshot; undefined after an error
   */
  save(): Promise<(() => Promise<unknown>) | undefined>;
  stop(): void;
}

export interface SiteOptions {
  readonly name: string;
  readonly hosts: readonly string[];
  readonly seed: string;
  readonly world: SimPlatform;
  readonly random: SimRandom;
  /** Creates the store of a server. */
  readonly newStore: () => Store;
}

export const sleep = ({ clock }: Pick<Platform, "clock">, durationMs: number): Promise<void> =>
  new Promise((resolve) => clock.after(durationMs, resolve));

const TIMEOUT_MS = 30_000;

export async function startAgents(options: SiteOptions): Promise<Site> {
  const { name, hosts, seed, world, random, newStore } = options;
  const hcl = `datacenter = "${name}" bootstrap_expect = ${hosts.length} retry_interval = "1s"
    ports { dns = -1 } performance { raft_multiplier = 1 } peering { enabled = true }`;
  const clientHost = `${hosts[0]}00`;
  const site = faultWorld(`${seed} ${name}`, {
    beside: world,
    callerHost: clientHost,
    hcl,
    rulesOf: () => ({ newStore }),
  });
  const agents = hosts.map((host, at) =>
    site.add(`s${at}`, { host, peers: hosts.filter((other) => other !== host) }),
  );
  await site.startAll();
  /** Sends and returns bytes, as Latin-1. Without chunks, the body is the rest of the response. */
  const exchangeSnapshot = async (method: string, body: string): Promise<string | undefined> => {
    const { signal } = new AbortController();
    const address = { host: pick(random, hosts), port: 8500 };
    const stream = await world.network
      .at(clientHost)
      .connect(address, { signal })
      .catch(() => {});
    if (stream === undefined) return undefined;
    const headers = { "Content-Length": String(body.length) };
    const head = requestText({ method, path: "/v1/snapshot", headers }).replace("1.1", "1.0");
    stream.write(Buffer.from(head + body, "latin1"));
    using _timeout = world.clock.after(TIMEOUT_MS, () => stream.destroy());
    return /^HTTP\S+ 200 .*?\r\n\r\n(.*)$/s.exec(await readStream(stream))?.[1];
  };
  const leader = (): SimAgent | undefined => agents.find(({ isLeader }) => isLeader);
  return {
    get store() {
      return leader()?.store;
    },
    send: async (method, path, body = {}) => {
      const call = { body: JSON.stringify(body), timeoutMs: TIMEOUT_MS };
      const response = await site.http(pick(random, agents), `${method} /v1/${path}`, call);
      return response?.status === 200 ? response.body : undefined;
    },
    changeLeader: async () => {
      const agent = leader();
      if (agent === undefined) return;
      if (random.chance(0.5)) {
        using _partition = world.network.links.partition([agent.host], agent.peers);
        return await sleep(world, 3000);
      }
      agent.crash();
      await sleep(world, random.between(100, 3000));
      await agent.start();
    },
    save: async () => {
      const archive = await exchangeSnapshot("GET", "");
      return archive === undefined ? undefined : () => exchangeSnapshot("PUT", archive);
    },
    stop: () => {
      for (const agent of agents) agent.crash();
    },
  };
}

const TLS_FILES = await loadTls(simPlatform({ seed: 1 }).disk, testConfig.tls);
const decodeRegistration = jsonDecoder(RegisterRequest, { unknown: "refuse" });
const decodeDeregistration = jsonDecoder(DeregisterRequest, { unknown: "refuse" });
/**
 * The first Raft index of a model server, which lies after the commands that create the certificate
 * authority.
 */
const FIRST_INDEX = 100;

/**
 * Returns the state with the certificate authority of a datacenter, and one certificate for all its
 * servers.
 */
async function createAuthority(datacenter: string) {
  const options = { platform: simPlatform({ seed: datacenter }), datacenter, initialConfig: {} };
  const { authority, store } = authorityUnderTest(new Store(), options);
  await authority.initialize();
  const trustDomain = store.view().ca.publicRoots().TrustDomain;
  const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const names = {
    uris: [spiffeUri({ kind: "server", trustDomain, datacenter })],
    dnsNames: [peeringServerName(datacenter, trustDomain)],
  };
  const issued = await authority.sign(createCertificateRequest(names, privateKey), () => {});
  const key = privateKey.export({ type: "sec1", format: "pem" }).toString();
  return { store, issued, key };
}
type Authority = Awaited<ReturnType<typeof createAuthority>>;

/**
 * The certificate authorities, by datacenter. All seeds share them, because signing would take a
 * third of the time.
 */
const authorities = new Map<string, Authority>();

interface ModelServer {
  readonly host: string;
  readonly store: Store;
  appliedCount: number;
  /** The parts that run in the server's process. Undefined while the server is down. */
  process?: { life: ProcessLifetime; peering: PeeringParts } | undefined;
}

/**
 * Commands commit in order after a delay. When a leader fails, the first ones of those that wait
 * can still commit.
 */
export class ModelSite implements Site {
  readonly #options: SiteOptions;
  readonly #authority: Authority;
  readonly #invariants: readonly StoreInvariants[];
  readonly #servers: readonly ModelServer[];
  readonly #log: ((store: Store, index: number) => ApplyResult | void)[] = [];
  #leader: ModelServer | undefined;
  #duty: Disposable | undefined;
  /** A former leader that has not noticed the election. It applies no entries. */
  #isolated: ModelServer | undefined;
  #waiting: { command: Command; settle: (result: ApplyResult | undefined) => void }[] = [];

  static async start(options: SiteOptions): Promise<Site> {
    const { name, world } = options;
    const authority =
      authorities.get(name) ?? (await onThreads(world.clock, createAuthority(name)));
    authorities.set(name, authority);
    const site = new ModelSite(options, authority);
    site.#log.push((store, lastIndex) =>
      store.restore({ tables: authority.store.snapshot(), lastIndex }),
    );
    for (const server of site.#servers) await site.#start(server);
    site.#elect();
    for (const Address of options.hosts) {
      const Service = { ID: "consul", Service: "consul", Meta: { grpc_tls_port: "8503" } };
      await site.send("PUT", "catalog/register", { Node: `s-${Address}`, Address, Service });
    }
    return site;
  }

  private constructor(options: SiteOptions, authority: Authority) {
    this.#options = options;
    this.#authority = authority;
    this.#servers = options.hosts.map((host) => ({
      host,
      store: options.newStore(),
      appliedCount: 0,
    }));
    this.#invariants = this.#servers.map(
      ({ host, store }) => new StoreInvariants(store, host, options.world.clock),
    );
  }

  get store(): Store | undefined {
    return this.#leader?.store;
  }

  /**
   * Sends a request to the site. Resolves to undefined after a timeout, because a process that
   * crashes never responds.
   */
  send(method: string, path: string, body: object = {}): Promise<string | undefined> {
    const timeout = sleep(this.#options.world, TIMEOUT_MS).then(() => undefined);
    return Promise.race([this.#handle(method, path, body), timeout]);
  }

  async #handle(method: string, path: string, body: object): Promise<string | undefined> {
    const leader = this.#leader;
    if (leader?.process === undefined) return undefined;
    const [resource, name = ""] = path.split("/");
    const json = JSON.stringify(body);
    try {
      if (resource === "peering") {
        const writes = await leader.process.peering.load();
        const { PeerName: Name = name, PeeringToken = "" } = body as Record<string, string>;
        const args = {
          Datacenter: "",
          Name,
          PeeringToken,
          Meta: null,
          ServerExternalAddresses: null,
        };
        if (method === "DELETE") return JSON.stringify(await writes.delete(args));
        return JSON.stringify(
          await (name === "token" ? writes.generateToken : writes.establish)(args),
        );
      }
      const command: Command =
        resource === "config"
          ? configEntryCommand("upsert", decodeConfigEntry(json))
          : name === "register"
            ? { type: "Register", body: decodeRegistration(json) }
            : { type: "Deregister", body: decodeDeregistration(json) };
      return JSON.stringify(valueOf(await this.#propose(leader, command)));
    } catch (error) {
      if (error instanceof RollcallError) return undefined;
      throw error;
    }
  }

  async changeLeader(): Promise<void> {
    const { world, random } = this.#options;
    const [former, duty] = [this.#leader, this.#duty];
    if (former === undefined || this.#isolated !== undefined) return;
    this.#stepDown();
    this.#isolated = former;
    const isCrash = random.chance(0.4);
    if (isCrash) {
      former.process?.life.end();
      former.process = undefined;
    }
    await Promise.all([
      sleep(world, random.between(0, 2000)).then(() => this.#elect()),
      sleep(world, random.between(0, 1000)).then(() => duty?.[Symbol.dispose]()),
    ]);
    this.#isolated = undefined;
    if (isCrash) await this.#start(former);
  }

  async save(): Promise<(() => Promise<unknown>) | undefined> {
    const saved = this.store && new Store(this.store.snapshot());
    if (saved === undefined) return undefined;
    return async () => {
      const leader = this.#leader;
      if (leader === undefined) return;
      this.#duty?.[Symbol.dispose]();
      this.#stepDown();
      this.#commit(leader, (store, lastIndex) =>
        store.restore({ tables: saved.snapshot(), lastIndex }),
      );
      this.#elect(leader);
    };
  }

  stop(): void {
    for (const { process } of this.#servers) process?.life.end();
    for (const invariants of this.#invariants) invariants.finish();
  }

  #elect(given?: ModelServer): void {
    const candidates = this.#servers.filter((one) => one !== this.#isolated && one.process);
    const leader = given ?? pick(this.#options.random, candidates);
    this.#catchUp(leader);
    this.#leader = leader;
    this.#duty = leader.process?.peering.lead();
  }

  #stepDown(): void {
    const { random } = this.#options;
    const waiting = this.#waiting;
    for (const { command } of waiting.slice(0, random.between(0, waiting.length))) {
      this.#log.push((store, index) => store.apply(index, command));
    }
    this.#waiting = [];
    this.#leader = undefined;
    for (const { settle } of waiting) settle(undefined);
  }

  async #propose(server: ModelServer, command: Command): Promise<ApplyResult> {
    const { world, random } = this.#options;
    const result = await new Promise<ApplyResult | undefined>((settle) => {
      if (server !== this.#leader) return settle(undefined);
      const waiting = this.#waiting;
      waiting.push({ command, settle });
      world.clock.after(random.between(1, random.chance(0.1) ? 300 : 10), () => {
        const first = waiting === this.#waiting ? waiting.shift() : undefined;
        first?.settle(this.#commit(server, (store, index) => store.apply(index, first.command)));
      });
    });
    if (result === undefined) throw new RollcallError("raft/no-leader");
    return result;
  }

  #commit(leader: ModelServer, entry: (store: Store, index: number) => ApplyResult | void) {
    this.#log.push(entry);
    return this.#catchUp(leader);
  }

  /**
   * Applies the log entries that a server has not applied yet.
   *
   * @returns the result of the last entry
   */
  #catchUp(server: ModelServer): ApplyResult | undefined {
    let result: ApplyResult | undefined;
    for (const entry of this.#log.slice(server.appliedCount)) {
      result = entry(server.store, FIRST_INDEX + (server.appliedCount += 1)) ?? undefined;
    }
    return result;
  }

  async #start(server: ModelServer): Promise<void> {
    const { name: datacenter, seed, world } = this.#options;
    const { host, store } = server;
    const life = new ProcessLifetime();
    const machine = simPlatform({ seed: `${seed} ${host} ${world.clock.now()}`, beside: world });
    const platform = processPlatform({ life, machine, host });
    const config = { ...testConfig, datacenter };
    const common = { platform, logger: noLogger, memory: testMemory(2 ** 28), config };
    const applyWithinQuota = (command: Command) => this.#propose(server, command);
    const ca = { created: async () => {} } as CaContext;
    const peering = createPeeringContext(
      { ...common, meter: noMeter, scope: new DisposableScope() },
      { store, ca, writes: { applyWithinQuota } },
    );
    const listener = peering.createListener({
      delegate: { call: (method, args) => this.#callLeader(method, args) } as Delegate,
      requestLimits: { run: (_, call) => call() },
    });
    const { issued, key } = this.#authority;
    const certificate = () => listener.certificate().then(() => ({ cert: issued.CertPEM, key }));
    const tls = new TlsConfigurator({ ...common, loaded: TLS_FILES });
    await platform.network.listen({ host, port: 8503 }, (stream, peer) => {
      // Followers apply the log only when a peer can notice it.
      if (server !== this.#isolated) this.#catchUp(server);
      void tls
        .acceptGrpc(stream, peer, { ...listener, certificate })
        .then((secured) => secured && listener.accept(secured.stream, peer.host));
    });
    server.process = { life, peering };
  }

  async #callLeader(method: string, args: object): Promise<unknown> {
    const leader = this.#leader?.process;
    if (leader === undefined) throw new RollcallError("raft/no-leader");
    if (method === "ConnectCA.Sign") return this.#authority.issued;
    return (await leader.peering.load()).exchangeSecret(args as never);
  }
}
