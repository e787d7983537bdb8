/** Runs a pair of agents with `probe.cjs`, moves their clocks, and reads their counts. */
import { once } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { START_LIMIT_MS, type AgentPair } from "./agent-pair.ts";
import { sum } from "../harness/statistics.ts";
import { retry } from "../mix/load.ts";
import { countsOf, type Counts } from "./table.ts";

const DAY_MS = 86_400_000;
/** The clocks start at the next midnight, because some timers depend on the time of day. */
const START_MS = Math.ceil(Date.now() / DAY_MS) * DAY_MS;

const NODE_FLAGS = [
  // Optimized code allocates less, and arrives whenever its thread gets to run.
  "--no-turbofan",
  "--no-maglev",
  "--no-sparkplug",
  "--no-lazy-feedback-allocation",
  "--no-flush-bytecode",
  // Collections depend neither on other threads, nor on the time or the machine's memory.
  "--single-threaded-gc",
  "--no-incremental-marking",
  "--no-allocation-site-pretenuring",
  "--min-semi-space-size=16",
  "--max-semi-space-size=16",
  "--max-old-space-size=1024",
  "--v8-pool-size=1",
  "--random-seed=1",
  "--expose-gc",
  `--require=${join(import.meta.dirname, "probe.cjs")}`,
];

/** Returns the state and the numbers of context switches of each thread. */
function readThreads(pid: number) {
  return readdirSync(`/proc/${pid}/task`).flatMap((thread) => {
    try {
      const status = readFileSync(`/proc/${pid}/task/${thread}/status`, "latin1");
      return status.match(/^(State|\w+_ctxt_switches):.*/gm) ?? [];
    } catch {
      return "State:\tended";
    }
  });
}

export class Probes {
  readonly #pair: AgentPair;
  readonly #sockets: Socket[] = [];

  constructor(pair: AgentPair) {
    this.#pair = pair;
  }

  /** Starts the agents of a built checkout. */
  async start(checkout: string) {
    for (const agent of this.#pair.agents) {
      const path = this.#pair.pathOf(`${agent.name}.sock`);
      const node = [process.execPath, ...NODE_FLAGS, join(checkout, "bin/launch.cjs")];
      this.#pair.spawn(agent, [
        "env",
        "-i",
        `PROBE_SOCKET=${path}`,
        `PROBE_START_MS=${START_MS}`,
        "TZ=UTC",
        ...node,
      ]);
      await retry(START_LIMIT_MS, async () => {
        const socket = connect(path);
        await once(socket, "connect");
        this.#sockets.push(socket);
      });
      await this.#waitUntilIdle();
    }
  }

  /** Moves the clocks in steps of 50 ms, and lets the agents finish the work of each step. */
  async tick(count = 1) {
    for (let i = 0; i < count; i++) {
      await this.#command("tick");
    }
    await this.#waitUntilIdle();
  }

  /** Returns the work of both agents for one action, including what follows its response. */
  async count(action: () => Promise<unknown>): Promise<Counts> {
    await this.#command("begin");
    await this.#waitUntilIdle();
    await action();
    const all = await this.#command("end");
    return countsOf((measure) => sum(all.map((counts) => counts[measure])));
  }

  async #command(name: string) {
    await this.#waitUntilIdle();
    const signal = AbortSignal.timeout(START_LIMIT_MS);
    const answers = this.#sockets.map(async (socket): Promise<Counts> => {
      socket.write(name);
      return JSON.parse(String(await once(socket, "data", { signal })));
    });
    return Promise.all(answers);
  }

  /**
   * Waits until all threads sleep, and none has run between two looks. A thread that waits for a
   * core does not count as sleeping, so this also holds on a busy machine.
   */
  async #waitUntilIdle() {
    const started = this.#pair.agents.filter(({ wasStarted }) => wasStarted);
    const look = () => started.flatMap(({ program }) => readThreads(program.pid)).join();
    for (const end = performance.now() + START_LIMIT_MS; performance.now() < end; await sleep(1)) {
      const threads = look();
      if (!/State:\t[^S]/.test(threads) && threads === look()) return;
    }
    throw new Error("The agents keep working although their clocks stand still.");
  }
}
