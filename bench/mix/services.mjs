/**
 * The services of R13: instances with checks, failures, deployments, and blocking queries for the
 * passing instances.
 *
 * One machine cannot run an agent for each ten instances. So every fifth instance is registered
 * with one of the client agents, which run its check and report all changes. The others are on
 * nodes that exist only in the catalog.
 */
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:net";
import { forEachConcurrently, times } from "./load.mjs";
import { WatchedState } from "./watched-state.mjs";

/** The sizes of the services among 500 instances. */
const SIZES = [...times(3, () => 10), 100, ...times(4, () => 25), ...times(27, () => 10)];
export const ON_AGENT_EVERY = 5;
const INSTANCES_PER_NODE = 10;
const CHECK_TYPES = ["ttl", "http", "tcp", "http"];
const CHECK_INTERVAL_S = 10;
const CHECK_PORT = 9000;
const CHECK_RESPONSE = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\nConnection: close\r\n\r\nok";

/** Returns services whose sizes add up to `instanceCount`. */
export function planServices(instanceCount) {
  const services = [];
  for (let left = instanceCount; left > 0; left -= services.at(-1).size) {
    const size = Math.min(left, SIZES[services.length % SIZES.length]);
    services.push({ name: `service-${services.length}`, size });
  }
  return services;
}

const stateOfIds = (ids) => ids.sort().join(" ");
const stateOfResponse = (text) =>
  stateOfIds(Array.from(text.matchAll(/"ServiceID":"([^"]+)/g), ([, id]) => id));
const stateOf = ({ instances }) =>
  stateOfIds(instances.filter(({ isPassing }) => isPassing).map(({ id }) => id));

const fieldsOf = ({ id, address }) => ({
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
function operationsOf(instances) {
  const set = (kind, fields) => ({ [kind]: { Verb: "set", ...fields } });
  const setCheck = (check) => set("Check", { Check: { Status: "passing", ...check } });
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
    return [
      set("Service", { Node, Service: { ...fieldsOf(instance), Service: service.name } }),
      setCheck({
        Node,
        CheckID: `service:${id}`,
        Name: "Service status",
        ServiceID: id,
        ServiceName: service.name,
        Output,
      }),
    ];
  });
  return [
    ...nodes.flat(),
    ...records.map(([service]) => service),
    ...records.map(([, check]) => check),
  ];
}

export class Services {
  /** The number of HTTP and TCP checks that have connected. */
  checkCount = 0;
  #load;
  #agents;
  #services;
  #instanceCount = 0;

  /** @param services each with `name`, `size` and `token` */
  constructor(load, agents, services) {
    this.#load = load;
    this.#agents = agents;
    this.#services = services;
    let onAgentCount = 0;
    for (const service of services) {
      // By address: the time at which an instance stopped to be passing.
      service.passingUntil = new Map();
      service.instances = times(service.size, (i) => {
        if (i % ON_AGENT_EVERY !== 0) return this.#createInstance(service);
        const type = CHECK_TYPES[(i / ON_AGENT_EVERY) % CHECK_TYPES.length];
        return this.#createInstance(service, agents[onAgentCount++ % agents.length], type);
      });
      const path = `/v1/health/service/${service.name}?passing`;
      service.watched = new WatchedState(load, path, stateOfResponse);
    }
  }

  get checksPerSecond() {
    const active = this.#instances.filter(({ type }) => type === "http" || type === "tcp");
    return active.length / CHECK_INTERVAL_S;
  }

  get #instances() {
    return this.#services.flatMap(({ instances }) => instances);
  }

  async register(cluster) {
    const onAgents = this.#instances.filter(({ agent }) => agent !== undefined);
    await cluster.transact(operationsOf(this.#instances.filter(({ agent }) => !agent)));
    await Promise.all(this.#agents.map((agent) => this.#answerChecks(agent)));
    await forEachConcurrently(onAgents, (instance) => this.#register(instance));
  }

  /**
   * Each watcher is another application, with its own token. A service has watchers in proportion
   * to its size.
   */
  async watch(watcherCount) {
    const instances = this.#instances;
    const watchers = new Map(this.#services.map((service) => [service, []]));
    for (let i = 0; i < watcherCount; i += 1) {
      const { service } = instances[Math.floor((i * instances.length) / watcherCount)];
      const { token } = this.#load.pick(this.#services);
      watchers.get(service).push({ agent: this.#agents[i % this.#agents.length], token });
    }
    await forEachConcurrently(this.#services, (service) =>
      service.watched.start(stateOf(service), watchers.get(service)),
    );
  }

  run({ checkChanges, deployments }) {
    const load = this.#load;
    const inTurn = (service, action) => service.watched.enqueue(() => action(service));
    const beating = this.#services.flatMap((service) =>
      service.instances.flatMap(({ type }, place) => (type === "ttl" ? [{ service, place }] : [])),
    );
    load.repeat("heartbeat", beating.length / CHECK_INTERVAL_S, (count) => {
      const { service, place } = beating[count % beating.length];
      return inTurn(service, () => this.#report(service.instances[place]));
    });
    let failed;
    load.repeat("check change", checkChanges, (count) => {
      if (count % 2 === 0) failed = load.pick(this.#services);
      return inTurn(failed, (service) => this.#toggle(service));
    });
    load.repeat("deployment", deployments, () =>
      inTurn(load.pick(this.#services), (service) => this.#deploy(service)),
    );
  }

  /** Lets the first instance fail, or recover. */
  #toggle(service) {
    const [instance] = service.instances;
    instance.isPassing = !instance.isPassing;
    service.passingUntil.set(instance.address, instance.isPassing ? Infinity : performance.now());
    return service.watched.change(stateOf(service), () => this.#report(instance));
  }

  /**
   * Replaces an instance other than the first: registers the new one, and then deregisters the old
   * one.
   */
  async #deploy(service) {
    const { instances, watched, token, passingUntil } = service;
    const old = this.#load.pick(instances.slice(1).filter(({ agent }) => agent !== undefined));
    if (old === undefined) return;
    const created = this.#createInstance(service, old.agent, old.type);
    instances.push(created);
    await watched.change(stateOf(service), () => this.#register(created));
    instances[instances.indexOf(old)] = instances.pop();
    passingUntil.set(old.address, performance.now());
    // A repeated request finds no instance.
    const request = { path: `/v1/agent/service/deregister/${old.id}`, token, alsoStatus: 404 };
    await watched.change(stateOf(service), () => this.#load.write(old.agent, request));
  }

  #createInstance(service, agent, type) {
    const number = this.#instanceCount++;
    const address = `10.${(number >> 16) & 255}.${(number >> 8) & 255}.${number & 255}`;
    service.passingUntil.set(address, Infinity);
    return { id: `${service.name}-${number}`, service, agent, type, address, isPassing: true };
  }

  #register(instance) {
    const { service, agent, type } = instance;
    const target = `${agent.address}:${CHECK_PORT}`;
    const Interval = `${CHECK_INTERVAL_S}s`;
    const check = {
      ttl: { TTL: "10m" },
      http: { HTTP: `http://${target}/health`, Interval },
      tcp: { TCP: target, Interval },
    }[type];
    const Check = { ...check, Status: "passing" };
    const body = { ...fieldsOf(instance), Name: service.name, Check };
    const { token } = service;
    return this.#load.write(agent, { path: "/v1/agent/service/register", token, body });
  }

  #report({ id, service, agent, isPassing }) {
    const path = `/v1/agent/check/${isPassing ? "pass" : "fail"}/service:${id}`;
    return this.#load.write(agent, { path, token: service.token });
  }

  async #answerChecks({ address }) {
    const server = createServer((socket) => {
      this.checkCount += 1;
      socket.on("error", () => {}).once("data", () => socket.end(CHECK_RESPONSE));
    });
    this.#load.onStop(() => server.close());
    await once(server.listen(CHECK_PORT, address), "listening");
  }
}
