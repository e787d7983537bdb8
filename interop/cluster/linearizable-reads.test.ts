/**
 * Real processes under partitions and pauses: writes, and the default and consistent reads of followers and read replicas, are
 * linearizable. Three voters have a machine each, and two replicas share one. `FULL_SIZE=1` has each fault for each role, twice.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import { checkLinearizable, type Operation } from "../../sim/linearizability.ts";
import { REGISTER, type RegisterCall, type RegisterResult } from "../../sim/registers.ts";
import { findNamespaceError, Machines } from "../harness/machines.ts";
import { waitForLeader, waitForVoters } from "../harness/server-fleet.ts";
import { eventually, Program, ROLLCALL } from "../harness/testkit.ts";

const ROLES = ["replica", "follower", "leader"] as const;
const ALL_FAULTS = ROLES.flatMap((role) => [
  ["partition", role] as const,
  ["pause", role] as const,
]);
const FAULTS =
  process.env["FULL_SIZE"] === "1"
    ? [...ALL_FAULTS, ...ALL_FAULTS]
    : ALL_FAULTS.filter(([fault, role]) => (fault === "pause") === (role === "follower"));
const VOTERS = ["s1", "s2", "s3"];
const AGENTS = [...VOTERS, "r1", "r2"];
const MODES = ["default", "consistent", "stale"] as const;
const LIMIT_MS = 90_000;
const SETTINGS = "performance { raft_multiplier = 1 } autopilot { cleanup_dead_servers = false }";

const machineOf = (agent: string): string => (VOTERS.includes(agent) ? agent : "r");
const portOf = (agent: string, port: number): number => port + (agent === "r2" ? 1000 : 0);

const namespaceError = await findNamespaceError();
if (namespaceError !== undefined) {
  console.log(`SKIPPED: partitions need network namespaces: ${namespaceError}`);
}

function startAgent(machines: Machines, directory: string, agent: string): Program {
  return new Program([
    ...machines.commandPrefix(machineOf(agent)),
    ROLLCALL,
    "agent",
    "-server",
    VOTERS.includes(agent) ? "-bootstrap-expect=3" : "-read-replica",
    `-node=${agent}`,
    `-bind=${machines.address(machineOf(agent))}`,
    "-client=0.0.0.0",
    `-data-dir=${join(directory, agent)}`,
    `-http-port=${portOf(agent, 8500)}`,
    `-server-port=${portOf(agent, 8300)}`,
    `-serf-lan-port=${portOf(agent, 8301)}`,
    `-serf-wan-port=${portOf(agent, 8302)}`,
    `-dns-port=${portOf(agent, 8600)}`,
    "-retry-interval=1s",
    ...VOTERS.map((voter) => `-retry-join=${machines.address(voter)}:8301`),
    `-hcl=${SETTINGS}`,
  ]);
}

interface Call extends Operation<RegisterCall, RegisterResult> {
  readonly agent: string;
  readonly mode: (typeof MODES)[number] | "write";
}

/** At each agent, one client writes a key of its own, and one for each mode reads all keys in turn. */
class RegisterClients implements AsyncDisposable {
  readonly calls: Call[] = [];
  /** A leader that was replaced without its knowledge may answer default reads with old data, as in Consul. */
  replacedLeader = "";
  readonly #running: readonly Promise<void>[];
  #isStopped = false;

  constructor(machines: Machines) {
    this.#running = AGENTS.flatMap((agent) => {
      const url = `http://${machines.address(machineOf(agent))}:${portOf(agent, 8500)}/v1/kv`;
      return [...MODES, "write" as const].map((mode) => this.#run(agent, url, mode));
    });
  }

  /** Resolves when each of these agents has answered new calls of each kind. */
  async waitForAnswers(agents: readonly string[]): Promise<void> {
    const since = performance.now();
    const silent = async () => {
      const recent = this.calls.filter((one) => one.calledAt > since && one.returnedAt < Infinity);
      return agents.flatMap((agent) =>
        [...MODES, "write"]
          .filter(
            (mode) =>
              recent.filter((one) => one.agent === agent && one.mode === mode).length <
              AGENTS.length,
          )
          .map((mode) => `${agent} ${mode}`),
      );
    };
    await eventually("the agents answer", silent, ({ length }) => length === 0, LIMIT_MS);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#running);
  }

  async #run(agent: string, url: string, mode: Call["mode"]): Promise<void> {
    for (let count = 0; !this.#isStopped; count += 1) {
      await sleep(30);
      const key = mode === "write" ? agent : (AGENTS[count % AGENTS.length] as string);
      const value = `${agent} ${count}`;
      const mayBeOld = mode === "default" && agent === this.replacedLeader;
      const calledAt = performance.now();
      const body = await (mode === "write"
        ? send(`${url}/${key}`, { method: "PUT", body: value })
        : send(`${url}/${key}?raw${mode === "default" ? "" : `&${mode}`}`, {}));
      const returnedAt = body === undefined ? Infinity : performance.now();
      const call = { key, agent, mode, calledAt, returnedAt };
      if (mode === "write")
        this.calls.push({ ...call, call: { kind: "set", value }, result: true });
      else if (body !== undefined && !mayBeOld) {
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

/** Omits writes without a response whose value no read has returned: they only make the search longer. */
function check(calls: readonly Call[]) {
  const seen = new Set(calls.map(({ result }) => result));
  const needed = calls.filter(
    ({ call, returnedAt }) =>
      returnedAt < Infinity || (call.kind === "set" && seen.has(call.value)),
  );
  const verdict = checkLinearizable(REGISTER, needed);
  return "history" in verdict ? { ...verdict, history: verdict.history.slice(-12) } : verdict;
}

test.skipIf(namespaceError !== undefined)(
  "followers and read replicas answer linearizable reads under partitions and pauses",
  { timeout: FAULTS.length * LIMIT_MS },
  async () => {
    const directory = mkdtempSync(join(tmpdir(), "rollcall-reads-"));
    const machines = await Machines.create([...VOTERS, "r"], "10.77.61");
    const programs = new Map(AGENTS.map((one) => [one, startAgent(machines, directory, one)]));
    onTestFinished(async () => {
      await Promise.all([...programs.values()].map((program) => program.kill("SIGKILL")));
      await machines[Symbol.asyncDispose]();
      rmSync(directory, { recursive: true, force: true });
    });
    const pause = async (agent: string): Promise<AsyncDisposable> => {
      const child = programs.get(agent)?.child;
      child?.kill("SIGSTOP");
      return { [Symbol.asyncDispose]: async () => void child?.kill("SIGCONT") };
    };
    await waitForVoters(machines.address("s1"), [...VOTERS, "r1?", "r2?"], LIMIT_MS);

    await using clients = new RegisterClients(machines);
    await clients.waitForAnswers(AGENTS);
    for (const [fault, role] of FAULTS) {
      const address = await waitForLeader(VOTERS.map((voter) => machines.address(voter)));
      const isWanted = (voter: string): boolean =>
        (machines.address(voter) === address) === (role === "leader");
      const agent = role === "replica" ? "r1" : (VOTERS.find(isWanted) as string);
      if (role === "leader") clients.replacedLeader = agent;
      {
        await using _fault = await (fault === "pause"
          ? pause(agent)
          : machines.cutOff(machineOf(agent)));
        await clients.waitForAnswers(AGENTS.filter((one) => machineOf(one) !== machineOf(agent)));
      }
      await clients.waitForAnswers(AGENTS.filter((one) => one !== clients.replacedLeader));
      clients.replacedLeader = "";
      await clients.waitForAnswers([agent]);
    }
    await clients[Symbol.asyncDispose]();

    const { calls } = clients;
    const promised = calls.filter(({ mode }) => mode !== "stale");
    console.log(`${promised.length} operations, ${FAULTS.length} faults`);
    expect(check(promised)).toEqual({ kind: "linearizable" });
    // The same check finds the old data that stale reads return behind a partition.
    expect(check(calls).kind).toBe("not linearizable");
  },
);
