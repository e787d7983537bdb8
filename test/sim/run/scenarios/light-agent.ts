/**
 * The agent of one instance in a rollout scenario. It serves the requests of a wrapper, runs the
 * probe, and sends the instance to the catalog: one write at a time, late, and never while cut off.
 */
import { type ApiRequest } from "../../../../src/api/index.ts";
import { pause, type Clock } from "../../../../src/platform/index.ts";
import type { SimRandom } from "../../../../src/platform/sim/index.ts";
import type { RunOptions } from "../../../../src/run/index.ts";
import type { Check, Entry, LightServers } from "./light-servers.ts";

const NODE_FAILURE_MS = 10_000;
/** How long an agent holds a request for which it finds no leader. */
const HOLD_MS = 7000;
const READ_MS = 100;

type Response = Awaited<ReturnType<RunOptions["send"]>>;
type Definition = Entry["Service"] &
  Readonly<{ Name: string; Checks: readonly { CheckID: string; Status?: string }[] }>;

export interface Surroundings {
  readonly clock: Clock;
  readonly random: SimRandom;
  readonly servers: LightServers;
  /** The longest delay of a write to the catalog. */
  readonly lagMs: number;
  /** The share of the catalog reads that fail. */
  readonly readLoss: number;
}

const respond = (body: string, status = 200, index = 1): Response => ({
  status,
  body,
  headers: new Map([["x-consul-index", String(index)]]),
});

export class LightAgent {
  readonly node: string;
  readonly #world: Surroundings;
  #service: Omit<Definition, "Checks"> | undefined;
  #checks = new Map<string, Check>();
  /** The local state as an entry. It is replaced at each change. */
  #local: Entry | undefined;
  #synced: Entry | undefined;
  #flight: Readonly<{ entry: Entry | undefined; arrivesAt: number }> | undefined;
  #fullSyncAt = 0;
  #cut = { from: 0, until: 0 };

  constructor(world: Surroundings, node: string) {
    this.#world = world;
    this.node = node;
  }

  /** Whether the agent would keep its instance in lookups. */
  get isPassing(): boolean {
    return this.#local?.Checks.every(({ Status }) => Status === "passing") ?? false;
  }

  cutOff(durationMs: number): void {
    const now = this.#world.clock.now();
    this.#cut = { from: now, until: now + durationMs };
  }

  register({ Checks, ...service }: Definition): void {
    this.#service = service;
    for (const { CheckID, Status = "critical" } of Checks) {
      if (this.#checks.has(CheckID)) continue;
      this.#checks.set(CheckID, { CheckID, Node: this.node, Status, Output: "" });
    }
    this.#noteChange();
  }

  deregister(): void {
    this.#service = undefined;
    this.#checks.clear();
    this.#noteChange();
  }

  probe(isAppHealthy: boolean): void {
    const id = `${this.#service?.ID}:run:probe`;
    this.#update(id, isAppHealthy ? "passing" : "critical", isAppHealthy ? "200 OK" : "503");
  }

  /** Does the agent's work toward the servers. It is called several times a second. */
  sync(): void {
    const { clock, random, servers, lagMs } = this.#world;
    const now = clock.now();
    const { from, until } = this.#cut;
    servers.setNodeFailed(this.node, now < until && now >= from + NODE_FAILURE_MS);
    if (!this.#isConnected) return;

    if (this.#flight !== undefined) {
      if (now < this.#flight.arrivesAt) return;
      servers.write(this.node, (this.#synced = this.#flight.entry));
      this.#flight = undefined;
    }
    if (now >= this.#fullSyncAt) {
      this.#synced = servers.entryOf(this.node);
      this.#fullSyncAt = now + random.between(60_000, 120_000);
    }
    if (this.#synced !== this.#local) {
      this.#flight = { entry: this.#local, arrivesAt: now + random.float() * lagMs };
    }
  }

  async send(request: ApiRequest): Promise<Response> {
    const { path, body, signal = new AbortController().signal } = request;
    const [, , area = "", ...rest] = path.split("/");
    if (area === "agent") return this.#serveLocally(rest, typeof body === "string" ? body : "");

    const { clock, servers, random, readLoss } = this.#world;
    const index = request.query?.find(([name]) => name === "index")?.[1];
    if (index === String(servers.index)) await this.#waitForKeys(signal);

    const isLost = area === "health" && random.chance(readLoss);
    let response = respond("No cluster leader", 500);
    if (this.#isConnected && !isLost) {
      const keys = () => JSON.stringify(servers.keysOf(rest.join("/")));
      response = respond(area === "kv" ? keys() : servers.healthJson, 200, servers.index);
    }
    // The response is already old when it arrives.
    await pause(clock, this.#isConnected ? READ_MS : HOLD_MS, signal);
    signal.throwIfAborted();
    return response;
  }

  #serveLocally([resource, verb, id = ""]: readonly string[], body: string): Response {
    if (resource === "checks") return respond(JSON.stringify(Object.fromEntries(this.#checks)));
    if (resource === "members") return respond(`[{"Name":"${this.node}","Addr":"10.0.0.1"}]`);

    if (resource === "check" && verb === "update") {
      const { Status, Output } = JSON.parse(body) as Check;
      this.#update(id, Status, Output);
    } else if (resource === "check") {
      this.#checks.delete(id);
      this.#noteChange();
    } else if (verb === "register") this.register(JSON.parse(body) as Definition);
    else if (verb === "deregister") this.deregister();
    else if (this.#service === undefined) return respond("", 404);
    else return respond(JSON.stringify({ ...this.#service, Service: this.#service.Name }));
    return respond("");
  }

  async #waitForKeys(signal: AbortSignal): Promise<void> {
    const changed = new AbortController();
    this.#world.servers.onKeysChanged(() => changed.abort());
    await pause(this.#world.clock, 60_000, AbortSignal.any([signal, changed.signal]));
  }

  get #isConnected(): boolean {
    return this.#world.clock.now() >= this.#cut.until && !this.#world.servers.isDown;
  }

  #update(id: string, Status: string, Output: string): void {
    const check = this.#checks.get(id);
    if (check === undefined || (check.Status === Status && check.Output === Output)) return;
    this.#checks.set(id, { ...check, Status, Output });
    this.#noteChange();
  }

  #noteChange(): void {
    this.#local = this.#service && { Service: this.#service, Checks: [...this.#checks.values()] };
  }
}
