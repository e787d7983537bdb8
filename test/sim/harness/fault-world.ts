/** The builder's settings for simulations with faults. Recorded seeds depend on all of them. */
import type { WorldOptions } from "../../../src/agent/simulation/world.testkit.ts";
import { LONG_JOB_RATE } from "../../../src/platform/sim/index.ts";
import { httpClient, type HttpCall } from "./http-client.ts";
import { simWorld } from "../../../src/agent/simulation/world.testkit.ts";

interface FaultWorldOptions extends WorldOptions {
  /** The longest latency of all links. Default: packets arrive immediately. */
  readonly latencyMs?: number;
  /** The address from which `http` sends. Default: 10.0.9.1. */
  readonly callerHost?: string;
}

export type FaultWorld = ReturnType<typeof faultWorld>;

/** Creates a world whose agents are at 10.0.0.1, 10.0.0.2, …, and whose jobs take time. */
export function faultWorld(
  seed: string | number,
  { latencyMs, callerHost = "10.0.9.1", ...options }: FaultWorldOptions = {},
) {
  const world = simWorld(seed, {
    hostOf: (number) => `10.0.0.${number}`,
    longJobRate: LONG_JOB_RATE,
    dropsLines: true,
    // Its port adds a gossip tag, which would change the runs of recorded seeds.
    flags: ["-hcl=peering { enabled = false }"],
    ...options,
  });
  if (latencyMs !== undefined) {
    world.links.everywhere({ latency: { kind: "uniform", minMs: 0.1, maxMs: latencyMs } });
  }
  const send = httpClient(world, callerHost);
  /** Crashes all agents, which checks their whole state stores. */
  const end = async (): Promise<void> => {
    for (const agent of world.agents) agent.crash();
    await world.clock.settle();
  };
  return {
    ...world,
    /** Starts agents from `add` at the same time. Default: all. */
    startAll: (some = world.agents) => Promise.all(some.map((agent) => agent.start())),
    /** Resolves after this time in the simulation. */
    sleep: (ms: number) => new Promise<void>((resolve) => world.clock.after(ms, resolve)),
    /**
     * Sends a request such as `GET /v1/kv/a` from another machine, over the links with their
     * faults.
     *
     * @returns undefined without a complete response in time; the request may have succeeded
     */
    http(
      { host }: { readonly host: string },
      request: string,
      more: Omit<HttpCall, "host" | "path">,
    ) {
      const [method = "", path = ""] = request.split(" ");
      return send({ host, method, path, ...more });
    },
    end,
    [Symbol.asyncDispose]: end,
  };
}
