/**
 * A cluster of three server processes, and what an operator sees of them: memory, exits, elections
 * and log lines.
 */
import { createReadStream, mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { MeasuredAgent } from "../../bench/harness/measured-agent.ts";
import { Starter, type Place } from "../../test/interop/harness/starter.ts";

const ROLLCALL =
  process.env.ROLLCALL ?? fileURLToPath(new URL("../../bin/rollcall", import.meta.url));
const DEADLINE_MS = 120_000;
const SAMPLE_MS = 200;
/** Blocking queries return at once, so that they do not delay the requests behind them. */
const SHORT_QUERIES = { default_query_time: "20ms", max_query_time: "20ms" };
/** Records with a stack are unexpected errors. */
const STACK = /\\n +at /;
const ERRORS_MAX = 20;

export interface Server {
  readonly name: string;
  readonly host: string;
}

class ServerProcess extends MeasuredAgent {
  /** The number of bytes of the log that were read. */
  logOffset = 0;
  /** The highest resident memory in the current measurement. */
  peakBytes = 0;
}

const hostOf = (number: number) => `127.0.0.${number}`;
export const SERVERS: readonly Server[] = [1, 2, 3].map((n) => ({
  name: `s${n}`,
  host: hostOf(n),
}));

export class Cluster extends Starter<ServerProcess> {
  #directory = mkdtempSync(join(tmpdir(), "rollcall-hostile-"));
  #sampling: NodeJS.Timeout | undefined;
  #isStopping = false;
  /** A description of each unexpected exit of a server. */
  exits: string[] = [];

  /** @param key the gossip key in base64, or undefined */
  async start(key: string | undefined) {
    this.add({ servers: SERVERS }, { addressOf: hostOf, peers: (servers) => servers });
    for (const server of this.servers) {
      const data = join(this.#directory, server.name);
      mkdirSync(data);
      const config = { data_dir: data, retry_interval: "1s", log_json: true, encrypt: key };
      server.startWith([ROLLCALL], data, { ...config, ...SHORT_QUERIES }, { env: process.env });
      server.program.child.on("exit", (code, signal) => {
        if (!this.#isStopping) this.exits.push(`${server.name} exited: ${code ?? signal}`);
      });
    }
    this.#sampling = setInterval(() => {
      for (const server of this.servers) {
        server.peakBytes = Math.max(server.peakBytes, residentBytes(server));
      }
    }, SAMPLE_MS);
    await this.#waitForCatalog();
  }

  protected create(place: Place) {
    return new ServerProcess(place);
  }

  get directory() {
    return this.#directory;
  }

  /** Starts a measurement. `finish` returns the changes since then. */
  async measure() {
    const before = this.servers.map(residentBytes);
    const startedAt = performance.now();
    const term = await this.#term();
    await this.#readLogs();
    for (const server of this.servers) server.peakBytes = 0;
    return {
      finish: async () => {
        const seconds = (performance.now() - startedAt) / 1000;
        const { messages, errors } = await this.#readLogs();
        return {
          seconds,
          elections: (await this.#term().catch(() => Number.NaN)) - term,
          messages,
          errors,
          memory: this.servers.map((server, i) => ({
            beforeBytes: before[i] ?? 0,
            peakBytes: server.peakBytes,
            afterBytes: residentBytes(server),
          })),
        };
      },
    };
  }

  /** Stops the servers. Deletes their logs and data, unless the run has failed. */
  stop(isFailed: boolean) {
    clearInterval(this.#sampling);
    this.#isStopping = true;
    for (const server of this.servers) void server.kill();
    if (!isFailed) rmSync(this.#directory, { recursive: true, force: true });
  }

  /**
   * Waits until each server has a leader, and all servers in its catalog: the client resolves their
   * names.
   */
  async #waitForCatalog() {
    for (const end = performance.now() + DEADLINE_MS; performance.now() < end; await sleep(100)) {
      if (this.exits.length > 0) break;
      const counts = await Promise.all(SERVERS.map(({ host }) => fetchNodeCount(host)));
      if (counts.every((count) => count === SERVERS.length)) return;
    }
    throw new Error(`the servers are not ready: ${this.exits.join(", ")}; see ${this.#directory}`);
  }

  /** The highest Raft term. Each election increases it. */
  async #term() {
    const terms = SERVERS.map(async ({ host }) => {
      const response = await fetch(`http://${host}:8500/v1/agent/self`, {
        signal: AbortSignal.timeout(DEADLINE_MS),
      });
      const { Stats }: { Stats: { raft: { term: string } } } = JSON.parse(await response.text());
      return Number(Stats.raft.term);
    });
    return Math.max(...(await Promise.all(terms)));
  }

  /** Counts the new records of all logs by their message. */
  async #readLogs() {
    const messages = new Map<string, number>();
    const errors: string[] = [];
    for (const server of this.servers) {
      let rest = "";
      const options = { start: server.logOffset, encoding: "latin1" } as const;
      const chunks: AsyncIterable<string> = createReadStream(server.program.log, options);
      for await (const chunk of chunks) {
        server.logOffset += chunk.length;
        const records = (rest + chunk).split("\n");
        rest = records.pop() ?? "";
        for (const record of records) {
          const message = /"@message":"([^"]{0,60})/.exec(record)?.[1] ?? record.slice(0, 60);
          messages.set(message, (messages.get(message) ?? 0) + 1);
          if (errors.length < ERRORS_MAX && STACK.test(record)) {
            errors.push(`${server.name}: ${record}`);
          }
        }
      }
    }
    return { messages, errors };
  }
}

async function fetchNodeCount(host: string) {
  try {
    const response = await fetch(`http://${host}:8500/v1/catalog/nodes?stale`);
    const nodes: unknown[] = JSON.parse(await response.text());
    return nodes.length;
  } catch {
    return 0;
  }
}

function residentBytes({ program }: ServerProcess) {
  try {
    return program.residentMB() * 1e6 || 0;
  } catch {
    return 0;
  }
}
