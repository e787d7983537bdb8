/** HTTP clients that write and read keys as registers, and the check of their history. */
import { setTimeout as sleep } from "node:timers/promises";
import { checkLinearizable, type Operation } from "../../sim/checkers/linearizability.ts";
import { REGISTER, type RegisterCall, type RegisterResult } from "../../sim/checkers/registers.ts";
import { eventually } from "../harness/index.ts";

const MODES = ["default", "consistent", "stale", "write"] as const;

interface Call extends Operation<RegisterCall, RegisterResult> {
  readonly agent: string;
  readonly mode: (typeof MODES)[number];
}

/**
 * At each agent, one client writes a key of its own, and one for each mode reads all keys in turn.
 */
export class RegisterClients implements AsyncDisposable {
  readonly calls: Call[] = [];
  /**
   * A leader that was replaced without its knowledge may answer default reads with old data, as in
   * Consul.
   */
  replacedLeader = "";
  readonly #running: readonly Promise<void>[];
  readonly #agents: readonly string[];
  /** The agents whose writes wait for a response. */
  readonly #writing = new Set<string>();
  #areWritesPaused = false;
  #isStopped = false;

  constructor(agents: readonly string[], addressOf: (agent: string) => string) {
    this.#agents = agents;
    this.#running = agents.flatMap((agent) => {
      const url = `http://${addressOf(agent)}:8500/v1/kv`;
      return MODES.map((mode) => this.#run(agent, url, mode));
    });
  }

  /**
   * Resolves when each of these agents has answered new calls in each mode: enough to have read
   * every key.
   */
  async waitForAnswers(
    agents: readonly string[],
    modes: readonly Call["mode"][] = MODES,
  ): Promise<void> {
    const [since, known] = [performance.now(), this.calls.length];
    const findSilent = async () => {
      const recent = this.calls
        .slice(known)
        .filter((one) => one.calledAt > since && one.returnedAt < Infinity);
      const isSilent = (agent: string, mode: Call["mode"]): boolean =>
        recent.filter((one) => one.agent === agent && one.mode === mode).length <
        this.#agents.length;
      return agents.flatMap((agent) =>
        modes.filter((mode) => isSilent(agent, mode)).map((mode) => `${agent} ${mode}`),
      );
    };
    await eventually("the agents answer", findSilent, ({ length }) => length === 0);
  }

  /** Runs an action while no write is in progress. Reads continue. */
  async withoutWrites(action: () => Promise<void>): Promise<void> {
    this.#areWritesPaused = true;
    await eventually(
      "the writes end",
      async () => this.#writing.size,
      (size) => size === 0,
    );
    await action();
    this.#areWritesPaused = false;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#running);
  }

  async #run(agent: string, url: string, mode: Call["mode"]): Promise<void> {
    for (let count = 0; !this.#isStopped; count += 1) {
      await sleep(30);
      if (mode === "write" && this.#areWritesPaused) continue;
      if (mode === "write") this.#writing.add(agent);
      const key = mode === "write" ? agent : (this.#agents[count % this.#agents.length] as string);
      const value = `${agent} ${count}`;
      const mayBeOld = mode === "default" && agent === this.replacedLeader;
      const calledAt = performance.now();
      const body = await (mode === "write"
        ? send(`${url}/${key}`, { method: "PUT", body: value })
        : send(`${url}/${key}?raw${mode === "default" ? "" : `&${mode}`}`, {}));
      const returnedAt = body === undefined ? Infinity : performance.now();
      const call = { key, agent, mode, calledAt, returnedAt };
      if (mode === "write") {
        this.#writing.delete(agent);
        this.calls.push({ ...call, call: { kind: "set", value }, result: true });
      } else if (body !== undefined && !mayBeOld) {
        this.calls.push({ ...call, call: { kind: "get" }, result: body });
      }
    }
  }
}

/** Returns the body; undefined if the outcome is unknown. */
async function send(url: string, init: RequestInit): Promise<string | undefined> {
  try {
    const response = await fetch(url, { ...init, signal: AbortSignal.timeout(10_000) });
    const body = await response.text();
    return response.status === 200 || response.status === 404 ? body : undefined;
  } catch {
    return undefined;
  }
}

/**
 * Checks that calls are linearizable. Omits writes without a response whose value no read has
 * returned: they only make the search longer.
 */
export function checkCalls(calls: readonly Call[]) {
  const seen = new Set(calls.map(({ result }) => result));
  const needed = calls.filter(
    ({ call, returnedAt }) =>
      returnedAt < Infinity || (call.kind === "set" && seen.has(call.value)),
  );
  const verdict = checkLinearizable(REGISTER, needed);
  return "history" in verdict ? { ...verdict, history: verdict.history.slice(-12) } : verdict;
}
