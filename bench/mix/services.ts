/**
 * The services of mix: instances with checks, failures, deployments, and blocking queries for the
 * passing instances.
 *
 * One machine cannot run an agent for each ten instances. So every fifth instance is registered
 * with one of the client agents, which run its check and report all changes. The others are on
 * nodes that exist only in the catalog.
 */
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:net";
import { nonEmpty, required } from "../../scripts/required.ts";
import { createPicker, forEachConcurrently, inTurn, times, type Load } from "./load.ts";
import type { SecureAgent } from "./secure-agent.ts";
import type { SecureCluster } from "./secure-cluster.ts";
import type { Application, Rates } from "./prepare-mix.ts";
import { WatchedState, type Watcher } from "./watched-state.ts";

/** The sizes of the services among 500 instances. */
const SIZES = [...times(3, () => 10), 100, ...times(4, () => 25), ...times(27, () => 10)];
export const ON_AGENT_EVERY = 5;
const INSTANCES_PER_NODE = 10;
const CHECK_TYPES = ["ttl", "http", "tcp", "http"] as const;
const CHECK_INTERVAL_S = 10;
const CHECK_PORT = 9000;
const CHECK_RESPONSE = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\nConnection: close\r\n\r\nok";

type CheckType = (typeof CHECK_TYPES)[number];

/** An application with its instances. */
export interface Service extends Application {
  readonly instances: Instance[];
  /** The time at which each instance stopped to be passing, by its address. */
  readonly passingUntil: Map<string, number>;
  readonly watched: WatchedState;
}

interface Instance {
  readonly id: string;
  readonly service: Service;
  readonly address: string;
  /** The agent that runs its check; undefined if its node exists only in the catalog. */
  readonly agent: SecureAgent | undefined;
  readonly type: CheckType | undefined;
  isPassing: boolean;
}

const agentOf = ({ id, agent }: Instance) => required(agent, `the agent of ${id}`);

/** Returns services whose sizes add up to `instanceCount`. */
export function planServices(instanceCount: number) {
  const services: Pick<Application, "name" | "size">[] = [];
  for (let left = instanceCount; left > 0;) {
    const size = Math.min(left, inTurn(SIZES, services.length));
    services.push({ name: `service-${services.length}`, size });
    left -= size;
  }
  return services;
}

const stateOfIds = (ids: string[]) => ids.sort().join(" ");
const stateOfResponse = (text: string) =>
  stateOfIds(Array.from(text.matchAll(/"ServiceID":"([^"]+)/g), ([, id = ""]) => id));
const stateOf = ({ instances }: Service) =>
  stateOfIds(instances.filter(({ isPassing }) => isPassing).map(({ id }) => id));

const fieldsOf = ({ id, address }: Instance) => ({
  ID: id,
  Address: address,
  Port: 8080,
  Tags: ["production", "http"],
  Meta: { version: "1.4.2" },
});

/**
 * Returns the operations of transactions that write these instances, their checks and their nodes
 * as agents would.
 */
function operationsOf(instances: readonly Instance[]) {
  const set = (kind: string, fields: object) => ({ [kind]: { Verb: "set", ...fields } });
  const setCheck = (check: object) => set("Check", { Check: { Status: "passing", ...check } });
  const nodeCount = Math.ceil(instances.length / INSTANCES_PER_NODE);
  const nodes = times(nodeCount, (i) => {
    const [Node, Address] = [`node-${i}`, `172.16.${i >> 8}.${i & 255}`];
    const TaggedAddresses = { lan: Address, wan: Address };
    return [
      set("Node", { Node: { ID: randomUUID(), Node, Address, TaggedAddresses } }),
      // The leader would deregister a node with the check `serfHealth`, since it is not a member.
      setCheck({ Node, CheckID: "alive", Name: "Node status", Output: "The node is reachable" }),
    ];
  });
  const records = instances.map((instance, i) => {
    const { id, service, address } = instance;
    const Node = `node-${i % nodeCount}`;
    const Output = `HTTP GET http://${address}:8080/health: 200 OK Output: ok`;
    return {
      service: set("Service", { Node, Service: { ...fieldsOf(instance), Service: service.name } }),
      check: setCheck({
        Node,
        CheckID: `service:${id}`,
        Name: "Service status",
        ServiceID: id,
        ServiceName: service.name,
        Output,
      }),
    };
  });
  return [
    ...nodes.flat(),
    ...records.map(({ service }) => service),
    ...records.map(({ check }) => check),
  ];
}

export class Services {
  readonly all: readonly Service[];
  /** The number of HTTP and TCP checks that have connected. */
  checkCount = 0;
  #load;
  #agents;

  #instanceCount = 0;

  constructor(load: Load, agents: readonly SecureAgent[], applications: readonly Application[]) {
    this.#load = load;
    this.#agents = agents;
    let onAgentCount = 0;
    this.all = applications.map((application) => {
      const path = `/v1/health/service/${application.name}?passing`;
      const watched = new WatchedState(load, "service", path, stateOfResponse);
      const service: Service = { ...application, instances: [], passingUntil: new Map(), watched };
      const instances = times(service.size, (i) => {
        if (i % ON_AGENT_EVERY !== 0) return this.#createInstance(service);
        const type = inTurn(CHECK_TYPES, i / ON_AGENT_EVERY);
        return this.#createInstance(service, inTurn(agents, onAgentCount++), type);
      });
      service.instances.push(...instances);
      return service;
    });
  }

  get checksPerSecond() {
    const active = this.#instances.filter(({ type }) => type === "http" || type === "tcp");
    return active.length / CHECK_INTERVAL_S;
  }

  get #instances() {
    return this.all.flatMap(({ instances }) => instances);
  }

  async register(cluster: SecureCluster) {
    const onAgents = this.#instances.filter(({ agent }) => agent !== undefined);
    await cluster.transact(operationsOf(this.#instances.filter(({ agent }) => !agent)));
    await Promise.all(this.#agents.map((agent) => this.#answerChecks(agent)));
    await forEachConcurrently(onAgents, (instance) => this.#register(instance));
  }

  /**
   * Each watcher is another application, with its own token. A service has watchers in proportion
   * to its size.
   */
  async watch(watcherCount: number) {
    const instances = this.#instances;
    const watchers = new Map<Service, Watcher[]>(this.all.map((service) => [service, []]));
    for (let i = 0; i < watcherCount; i += 1) {
      const { service } = inTurn(instances, Math.floor((i * instances.length) / watcherCount));
      const { token } = this.#load.pick(this.all);
      watchers.get(service)?.push({ agent: inTurn(this.#agents, i), token });
    }
    await forEachConcurrently(this.all, (service) =>
      service.watched.start(stateOf(service), watchers.get(service) ?? []),
    );
  }

  /** @param round decides which services change; starts at 1 */
  run({ checkChanges, deployments }: Rates, round: number) {
    const load = this.#load;
    const enqueue = (service: Service, action: (service: Service) => Promise<unknown>) =>
      service.watched.enqueue(() => action(service));
    const beating = this.all.flatMap((service) =>
      service.instances.flatMap(({ type }, place) => (type === "ttl" ? [{ service, place }] : [])),
    );
    load.repeat("heartbeat", beating.length / CHECK_INTERVAL_S, (count) => {
      const { service, place } = inTurn(beating, count);
      return enqueue(service, () => this.#report(inTurn(service.instances, place)));
    });

    // A change to a large service costs far more, so every product must change the same services.
    const [pickFailing, pickDeployed] = [createPicker(1009 * round), createPicker(2003 * round)];
    let failed: Service;
    load.repeat("check change", checkChanges, (count) => {
      if (count % 2 === 0) failed = pickFailing(this.all);
      return enqueue(failed, (service) => this.#toggle(service));
    });
    load.repeat("deployment", deployments, () =>
      enqueue(pickDeployed(this.all), (service) => this.#deploy(service)),
    );
  }

  /** Lets the first instance fail, or recover. */
  #toggle(service: Service) {
    const [instance] = nonEmpty(service.instances);
    instance.isPassing = !instance.isPassing;
    service.passingUntil.set(instance.address, instance.isPassing ? Infinity : performance.now());
    return service.watched.change(stateOf(service), () => this.#report(instance));
  }

  /**
   * Replaces an instance other than the first: registers the new one, and then deregisters the old
   * one.
   */
  async #deploy(service: Service) {
    const { instances, watched, token, passingUntil } = service;
    const onAgents = instances.slice(1).filter(({ agent }) => agent !== undefined);
    if (onAgents.length === 0) return;
    const old = this.#load.pick(onAgents);
    const created = this.#createInstance(service, old.agent, old.type);
    instances.push(created);
    await watched.change(stateOf(service), () => this.#register(created));
    instances[instances.indexOf(old)] = created;
    instances.pop();
    passingUntil.set(old.address, performance.now());
    // A repeated request finds no instance.
    const request = { path: `/v1/agent/service/deregister/${old.id}`, token, alsoStatus: 404 };
    await watched.change(stateOf(service), () => this.#load.write(agentOf(old), request));
  }

  #createInstance(service: Service, agent?: SecureAgent, type?: CheckType): Instance {
    const number = this.#instanceCount++;
    const address = `10.${(number >> 16) & 255}.${(number >> 8) & 255}.${number & 255}`;
    service.passingUntil.set(address, Infinity);
    return { id: `${service.name}-${number}`, service, agent, type, address, isPassing: true };
  }

  #register(instance: Instance) {
    const { service, type } = instance;
    const agent = agentOf(instance);
    const target = `${agent.address}:${CHECK_PORT}`;
    const Interval = `${CHECK_INTERVAL_S}s`;
    const check = {
      ttl: { TTL: "10m" },
      http: { HTTP: `http://${target}/health`, Interval },
      tcp: { TCP: target, Interval },
    }[required(type, "the type of the check")];
    const Check = { ...check, Status: "passing" };
    const body = { ...fieldsOf(instance), Name: service.name, Check };
    const { token } = service;
    return this.#load.write(agent, { path: "/v1/agent/service/register", token, body });
  }

  #report(instance: Instance) {
    const { id, service, isPassing } = instance;
    const path = `/v1/agent/check/${isPassing ? "pass" : "fail"}/service:${id}`;
    return this.#load.write(agentOf(instance), { path, token: service.token });
  }

  async #answerChecks({ address }: SecureAgent) {
    const server = createServer((socket) => {
      this.checkCount += 1;
      socket.on("error", () => {}).once("data", () => socket.end(CHECK_RESPONSE));
    });
    this.#load.onStop(() => server.close());
    await once(server.listen(CHECK_PORT, address), "listening");
  }
}
