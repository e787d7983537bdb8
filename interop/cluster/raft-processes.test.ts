/**
 * Kills the leader of three Raft servers, which are separate processes, again and again while clients write. Checks that no
 * acknowledged write is lost, no write is applied twice, the logs are equal, and writes succeed soon after each kill. The
 * servers take and install snapshots meanwhile. `KILLS=100` kills more leaders.
 */
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { createConnection, createServer, type AddressInfo, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as pause } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { SimRandom } from "../../src/platform/sim/index.ts";
import { eventually, Program } from "../harness/programs.ts";

const KILLS = Number(process.env["KILLS"] ?? 8);
const CLIENTS = 16;
/** From a kill until the acknowledgement of a write that was sent after it. */
const PAUSE_MAX_MS = 10_000;
const HOSTS = ["127.0.31.1", "127.0.31.2", "127.0.31.3"];
const PROGRAM = fileURLToPath(new URL("raft-node.mjs", import.meta.url));

interface Status {
  readonly role: string;
  readonly term: number;
  readonly applied: number;
  readonly lastIndex: number;
  readonly firstIndex: number;
}
interface State {
  /** Writes that were applied more than once. */
  readonly duplicates: number;
  readonly fingerprint: string;
  /** One bit for each number, in base64. */
  readonly written: string;
}
interface Response {
  /** Correlation ID of the request. */
  readonly id: number;
  readonly result?: unknown;
  readonly error?: string;
  /** The leader that the server reports with an error. */
  readonly leader?: string;
}
interface ServerConfig {
  readonly id: string;
  readonly address: string;
  readonly suffrage: "voter";
}

/** A server process, and a connection for requests to it. */
class Node {
  readonly #argument: string;
  readonly id: string;
  readonly #client: { readonly host: string; readonly port: number };
  readonly #pending = new Map<number, (response: Response) => void>();
  #program: Program | undefined;
  #stream: Socket | undefined;
  #lastRequestId = 0;
  /** Output of all processes that ran this server. */
  output = "";

  constructor(
    self: ServerConfig,
    servers: readonly ServerConfig[],
    clientPort: number,
    root: string,
  ) {
    const { id, address } = self;
    this.id = id;
    this.#client = { host: address.split(":")[0] ?? "", port: clientPort };
    this.#argument = JSON.stringify({ id, servers, clientPort, directory: join(root, id) });
  }

  start(): void {
    this.#program = new Program([process.execPath, PROGRAM, this.#argument]);
  }

  /** Whether the process that was started last still runs. */
  get isRunning(): boolean {
    return this.#program?.child.exitCode === null && this.#program.child.signalCode === null;
  }

  async kill(): Promise<void> {
    await this.#program?.kill("SIGKILL");
    this.output += this.#program?.output ?? "";
    this.#program = undefined;
  }

  /** Sends a request. If the connection is lost, the response is an error, and a write may or may not have been applied. */
  async request(kind: string, body: object = {}): Promise<Response> {
    const stream = this.#connection();
    this.#lastRequestId += 1;
    const id = this.#lastRequestId;
    return new Promise((resolve) => {
      this.#pending.set(id, resolve);
      stream.write(`${JSON.stringify({ id, kind, ...body })}\n`);
    });
  }

  #connection(): Socket {
    if (this.#stream !== undefined) return this.#stream;
    const stream = createConnection(this.#client);
    this.#stream = stream;
    createInterface({ input: stream })
      .on("line", (line) => {
        const response = JSON.parse(line) as Response;
        this.#pending.get(response.id)?.(response);
        this.#pending.delete(response.id);
      })
      .on("error", () => {});
    stream.on("error", () => {});
    stream.on("close", () => {
      this.#stream = undefined;
      for (const [id, resolve] of this.#pending) resolve({ id, error: "connection lost" });
      this.#pending.clear();
    });
    return stream;
  }
}

class Cluster implements AsyncDisposable {
  readonly nodes: readonly Node[];
  readonly #root: string;

  private constructor(root: string, nodes: readonly Node[]) {
    this.#root = root;
    this.nodes = nodes;
  }

  static async start(): Promise<Cluster> {
    const root = await mkdtemp(join(tmpdir(), "rollcall-raft-"));
    const configs = await Promise.all(
      HOSTS.map(async (host, at) => {
        const [raftPort = 0, clientPort = 0] = await freePorts(host);
        const id = `node-${at + 1}`;
        return {
          server: { id, address: `${host}:${raftPort}`, suffrage: "voter" } as const,
          clientPort,
        };
      }),
    );
    const servers = configs.map(({ server }) => server);
    const nodes = configs.map(
      ({ server, clientPort }) => new Node(server, servers, clientPort, root),
    );
    for (const node of nodes) node.start();
    return new Cluster(root, nodes);
  }

  node(id: string | undefined): Node | undefined {
    return this.nodes.find((node) => node.id === id);
  }

  async statuses(): Promise<readonly (Status | undefined)[]> {
    const responses = await Promise.all(this.nodes.map((node) => node.request("status")));
    return responses.map(({ result }) => result as Status | undefined);
  }

  /** Waits for a leader; of several, returns the one with the highest term. */
  async waitForLeader(): Promise<Node> {
    const findLeader = (statuses: readonly (Status | undefined)[]): number => {
      const terms = statuses.map((status) => (status?.role === "leader" ? status.term : 0));
      return Math.max(...terms) > 0 ? terms.indexOf(Math.max(...terms)) : -1;
    };
    const statuses = await eventually(
      "a leader",
      () => this.statuses(),
      (found) => findLeader(found) >= 0,
    );
    return this.nodes[findLeader(statuses)] as Node;
  }

  /** Waits until all servers have applied the whole log, and the logs have the same length. */
  async waitUntilApplied(): Promise<readonly Status[]> {
    const statuses = await eventually(
      "all servers have applied the whole log",
      () => this.statuses(),
      (found) => {
        const [first] = found;
        const isSame = (status: Status | undefined): boolean =>
          status?.applied === first?.applied && status?.applied === status?.lastIndex;
        return first !== undefined && found.every(isSame);
      },
    );
    return statuses as readonly Status[];
  }

  get output(): string {
    return this.nodes.map(({ output }) => output).join("");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.kill()));
    await rm(this.#root, { recursive: true, force: true });
  }
}

/** Clients that write increasing numbers to the server that they know as leader, each number only once. */
class Clients {
  readonly acknowledged = new Set<number>();
  readonly #cluster: Cluster;
  readonly #running: readonly Promise<void>[];
  #leaderId: string;
  #next = 1;
  #isStopped = false;
  #onAcknowledged: ((number: number) => void) | undefined;

  constructor(cluster: Cluster, leader: Node) {
    this.#cluster = cluster;
    this.#leaderId = leader.id;
    this.#running = Array.from({ length: CLIENTS }, () => this.#write());
  }

  /** Waits for the acknowledgement of a write that starts after this call. */
  async waitForNewWrite(limitMs: number): Promise<void> {
    const from = this.#next;
    const timer = new AbortController();
    const acknowledged = new Promise<"acknowledged">((resolve) => {
      this.#onAcknowledged = (number) => {
        if (number >= from) resolve("acknowledged");
      };
    });
    const timeout = pause(limitMs, "timeout", { signal: timer.signal }).catch(() => "timeout");
    expect(await Promise.race([acknowledged, timeout])).toBe("acknowledged");
    timer.abort();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#running);
  }

  async #write(): Promise<void> {
    while (!this.#isStopped) {
      const number = this.#next;
      this.#next += 1;
      const target = this.#leaderId;
      const value = `value of ${number} `.padEnd(100, "x");
      const response = await this.#cluster.node(target)?.request("write", { number, value });
      if (response?.result !== undefined) {
        this.acknowledged.add(number);
        this.#onAcknowledged?.(number);
        continue;
      }
      // Try the leader that the server reported or, if it knows no other, the next server.
      const { nodes } = this.#cluster;
      const at = nodes.findIndex(({ id }) => id === target);
      const hasNewLeader = response?.leader !== undefined && response.leader !== target;
      if (this.#leaderId === target) {
        const next = nodes[(at + 1) % nodes.length]?.id;
        this.#leaderId = (hasNewLeader ? response.leader : next) ?? target;
      }
      await pause(5);
    }
  }
}

test(
  `loses no acknowledged write when the leader is killed under load, ${KILLS} times`,
  { timeout: 60_000 + KILLS * 10_000 },
  async () => {
    const random = new SimRandom(process.env["SEED"] ?? "1");
    await using cluster = await Cluster.start();
    const clients = new Clients(cluster, await cluster.waitForLeader());
    await clients.waitForNewWrite(PAUSE_MAX_MS);

    const pausesMs: number[] = [];
    const startedAt = performance.now();
    for (let kill = 0; kill < KILLS; kill += 1) {
      await pause(random.between(0, 400));
      const leader = await cluster.waitForLeader();
      const killedAt = performance.now();
      await leader.kill();
      await clients.waitForNewWrite(PAUSE_MAX_MS);
      pausesMs.push(performance.now() - killedAt);
      // Sometimes wait until the others have compacted entries that this server lacks, so that it needs a snapshot.
      await pause(random.between(0, 3) === 0 ? random.between(300, 1000) : random.between(0, 100));
      leader.start();
      expect(cluster.nodes.map(({ isRunning }) => isRunning)).toEqual([true, true, true]);
    }
    const elapsedMs = performance.now() - startedAt;
    await clients.stop();
    await expectAllWrites(cluster, clients.acknowledged);

    // Nothing is lost when all servers are killed at once, either.
    await Promise.all(cluster.nodes.map((node) => node.kill()));
    for (const node of cluster.nodes) node.start();
    await cluster.waitForLeader();
    await expectAllWrites(cluster, clients.acknowledged);

    await Promise.all(cluster.nodes.map((node) => node.kill()));
    const [taken, installed] = ["snapshot taken", "snapshot installed"].map(
      (line) => cluster.output.split(`${line}\n`).length - 1,
    );
    expect(taken).toBeGreaterThan(0);
    const longest = Math.round(Math.max(...pausesMs));
    const median = Math.round([...pausesMs].sort((a, b) => a - b)[KILLS >> 1] ?? 0);
    console.log(
      `${KILLS} kills in ${Math.round(elapsedMs / 1000)} s: ${clients.acknowledged.size} writes acknowledged, ` +
        `pauses of ${median} ms (median) to ${longest} ms, ${taken} snapshots taken, ${installed} installed`,
    );
    if (KILLS >= 50) expect(installed).toBeGreaterThan(0);
  },
);

/** Checks that every server has each acknowledged write once, and that states and logs are equal. */
async function expectAllWrites(cluster: Cluster, acknowledged: ReadonlySet<number>): Promise<void> {
  const statuses = await cluster.waitUntilApplied();
  const from = Math.max(...statuses.map(({ firstIndex }) => firstIndex));
  const requestAll = (kind: string, body?: object): Promise<unknown[]> =>
    Promise.all(cluster.nodes.map(async (node) => (await node.request(kind, body)).result));
  const states = (await requestAll("state")) as State[];
  expect(acknowledged.size).toBeGreaterThan(0);
  for (const { duplicates, fingerprint, written } of states) {
    expect(duplicates).toBe(0);
    expect(fingerprint).toBe(states[0]?.fingerprint);
    const bits = Buffer.from(written, "base64");
    const isWritten = (number: number): boolean =>
      ((bits[number >> 3] ?? 0) & (1 << (number % 8))) !== 0;
    expect([...acknowledged].filter((number) => !isWritten(number))).toEqual([]);
  }
  const logs = await requestAll("log", { from });
  expect(logs).toEqual(logs.map(() => logs[0]));
}

/** Returns two unused ports. */
async function freePorts(host: string): Promise<number[]> {
  const servers = await Promise.all(
    [1, 2].map(async () => {
      const server = createServer().listen(0, host);
      await once(server, "listening");
      return server;
    }),
  );
  const ports = servers.map((server) => (server.address() as AddressInfo).port);
  await Promise.all(servers.map((server) => once(server.close(), "close")));
  return ports;
}
