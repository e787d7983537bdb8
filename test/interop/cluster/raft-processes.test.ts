/**
 * Kills the leader of three Raft servers, which are separate processes, again and again while
 * clients write. Checks that no acknowledged write is lost, no write is applied twice, the logs are
 * equal, and writes succeed after each kill. The servers take and install snapshots meanwhile.
 * `SIZE=100` kills more leaders.
 *
 * @module-tag extended
 */
import { createConnection, type Socket } from "node:net";
import { createInterface } from "node:readline";
import { setTimeout as pause } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { SimRandom } from "../../../src/platform/sim/index.ts";
import {
  createDirectory,
  eventually,
  IS_FULL_SIZE,
  nextAddress,
  Program,
  TEST_TIMEOUT_MS,
} from "../harness/index.ts";

const KILLS = Number(process.env["SIZE"] ?? (IS_FULL_SIZE ? 50 : 8));
const CLIENTS = 16;
const CLIENT_PORT = 8500;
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

  constructor({ id, address }: ServerConfig, servers: readonly ServerConfig[]) {
    this.id = id;
    this.#client = { host: address.split(":")[0] ?? "", port: CLIENT_PORT };
    const directory = createDirectory();
    this.#argument = JSON.stringify({ id, servers, clientPort: CLIENT_PORT, directory });
  }

  start(): void {
    this.#program = new Program([process.execPath, PROGRAM, this.#argument]);
  }

  /** Whether the process that was started last still runs. */
  get isRunning(): boolean {
    return this.#program?.isRunning === true;
  }

  async kill(): Promise<void> {
    await this.#program?.kill("SIGKILL");
    this.output += this.#program?.output ?? "";
    this.#program = undefined;
  }

  /**
   * Sends a request. If the connection is lost, the response is an error, and a write may or may
   * not have been applied.
   */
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

  constructor() {
    const servers = [1, 2, 3].map(
      (n) => ({ id: `node-${n}`, address: `${nextAddress()}:8300`, suffrage: "voter" }) as const,
    );
    this.nodes = servers.map((server) => new Node(server, servers));
    for (const node of this.nodes) node.start();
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

  /** Waits until the running servers have compacted all entries that they have now. */
  async waitForCompaction(): Promise<void> {
    const read = async () => (await this.statuses()).filter((status) => status !== undefined);
    const lastIndex = Math.max(...(await read()).map((status) => status.lastIndex));
    await eventually("the logs are compacted", read, (found) =>
      found.every(({ firstIndex }) => firstIndex > lastIndex + 1),
    );
  }

  get output(): string {
    return this.nodes.map(({ output }) => output).join("");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.kill()));
  }
}

/**
 * Clients that write increasing numbers to the server that they know as leader, each number only
 * once.
 */
class Clients {
  readonly acknowledged = new Set<number>();
  readonly #cluster: Cluster;
  readonly #running: readonly Promise<void>[];
  #leaderId: string;
  #next = 1;
  #isStopped = false;
  #highestAcknowledged = 0;

  constructor(cluster: Cluster, leader: Node) {
    this.#cluster = cluster;
    this.#leaderId = leader.id;
    this.#running = Array.from({ length: CLIENTS }, () => this.#write());
  }

  /**
   * Waits for the acknowledgement of a write that starts after this call, and after `skipCount`
   * others.
   */
  async waitForNewWrite(skipCount = 0): Promise<void> {
    const from = this.#next + skipCount;
    await eventually(
      `a write from number ${from} on is acknowledged`,
      async () => this.#highestAcknowledged,
      (highest) => highest >= from,
    );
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
        this.#highestAcknowledged = Math.max(this.#highestAcknowledged, number);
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
  "loses no acknowledged write when the leader is killed under load",
  { timeout: TEST_TIMEOUT_MS + KILLS * 10_000 },
  async () => {
    const random = new SimRandom(process.env["SEED"] ?? "1");
    await using cluster = new Cluster();
    const clients = new Clients(cluster, await cluster.waitForLeader());
    for (let kill = 0; kill < KILLS; kill += 1) {
      await clients.waitForNewWrite(random.between(0, 800));
      const leader = await cluster.waitForLeader();
      await leader.kill();
      await clients.waitForNewWrite(random.between(0, 200));
      // The killed server then needs a snapshot.
      if (kill % 4 === 0) await cluster.waitForCompaction();
      leader.start();
      expect(cluster.nodes.map(({ isRunning }) => isRunning)).toEqual([true, true, true]);
    }
    await clients.stop();
    await expectAllWrites(cluster, clients.acknowledged);

    // Nothing is lost when all servers are killed at once, either.
    await Promise.all(cluster.nodes.map((node) => node.kill()));
    for (const node of cluster.nodes) node.start();
    await cluster.waitForLeader();
    await expectAllWrites(cluster, clients.acknowledged);

    await Promise.all(cluster.nodes.map((node) => node.kill()));
    for (const line of ["snapshot taken", "snapshot installed"]) {
      expect(cluster.output).toContain(line);
    }
  },
);

/**
 * Checks that every server has each acknowledged write once, and that states and logs are equal.
 */
async function expectAllWrites(cluster: Cluster, acknowledged: ReadonlySet<number>): Promise<void> {
  const [{ lastIndex: to }] = (await cluster.waitUntilApplied()) as [Status];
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
  // A server returns no hash if it has just compacted the first entry.
  const readLogs = async (): Promise<unknown[]> => {
    const firstIndexes = (await cluster.statuses()).map((status) => status?.firstIndex ?? 0);
    return requestAll("log", { from: Math.max(...firstIndexes), to });
  };
  const logs = await eventually("a hash of each log", readLogs, (found) => found.every(Boolean));
  expect(logs).toEqual(logs.map(() => logs[0]));
}
