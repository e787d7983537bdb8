/**
 * Clients that compare the age which stale and cached answers claim with their content. One client
 * keeps changing a service.
 */
import { headerOf } from "../../../src/http/testkit.ts";
import type { SimRandom } from "../../../src/platform/sim/index.ts";
import { AgeChecker } from "../checkers/age-checker.ts";
import type { Datacenter } from "./datacenter.ts";
import type { Applied } from "./datacenter-stores.ts";
import { httpClient } from "../harness/http-client.ts";
import { pick } from "../harness/pick.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

/** A node without an agent, so that only this client changes its service. */
export const EXTERNAL_NODE = "external";
const SERVICE = "aged";
const MODES = ["stale", "cached", "cached&stale"];
const INTERVAL_MS = 700;
const REQUEST_TIMEOUT_MS = 3000;

/**
 * The time by which a stale answer may understate its age: one heartbeat timeout with
 * `raft_multiplier = 1`, plus the drift of clocks.
 */
const STALE_TOLERANCE_MS = 1100;
/**
 * A cache has the age 0 until its agent notices that the server is silent or has old data
 * (docs/services/agent-cache.md).
 */
const CACHED_TOLERANCE_MS = 15_000;

export class AgeClients {
  readonly checker: AgeChecker;
  readonly #datacenter: Datacenter;
  readonly #random: SimRandom;
  #isStopped = false;

  constructor(datacenter: Datacenter, random: SimRandom) {
    this.#datacenter = datacenter;
    this.#random = random;
    this.checker = new AgeChecker(datacenter.clock, datacenter.links);
    void this.#write();
    datacenter.agents.forEach((agent, at) => void this.#read(agent, `10.0.3.${at + 2}`));
  }

  stop(): void {
    this.#isStopped = true;
  }

  onFirstApplied({ index, command, result }: Applied): void {
    const isOwn = command.type === "Register" && command.body.Node === EXTERNAL_NODE;
    if (isOwn && result.kind === "done") this.checker.applied(index);
  }

  async #write(): Promise<void> {
    const send = httpClient(this.#datacenter.world, "10.0.3.1");
    for (let Port = 1; await this.#continues(); Port += 1) {
      const host = this.#datacenter.leader?.host;
      if (host === undefined) continue;
      const Service = { Service: SERVICE, Port };
      const body = JSON.stringify({ Node: EXTERNAL_NODE, Address: "10.1.0.1", Service });
      const path = "/v1/catalog/register";
      await send({ host, method: "PUT", path, body, timeoutMs: REQUEST_TIMEOUT_MS });
    }
  }

  async #read(agent: SimAgent, ownHost: string): Promise<void> {
    const { world, clock } = this.#datacenter;
    const send = httpClient(world, ownHost);
    // Other reads can make a client agent change its server, which also renews its cache.
    const ofClient = this.#random.chance(0.5) ? MODES : ["cached&stale"];
    while (await this.#continues()) {
      const mode = agent.isServer ? "stale" : pick(this.#random, ofClient);
      const askedAtMs = clock.now();
      const path = `/v1/catalog/service/${SERVICE}?${mode}`;
      const response = await send({ host: agent.host, path, timeoutMs: REQUEST_TIMEOUT_MS });
      if (response?.status !== 200) continue;
      const [instance] = JSON.parse(response.body) as readonly { readonly ModifyIndex: number }[];
      const ageS = headerOf(response, "Age");
      this.checker.check({
        source: `?${mode} at ${agent.name}`,
        index: instance?.ModifyIndex ?? 0,
        askedAtMs,
        ageMs: Math.max(
          Number(headerOf(response, "X-Consul-LastContact")),
          // The header is rounded down.
          ageS === undefined ? 0 : 1000 * Number(ageS) + 999,
        ),
        toleranceMs: mode === "stale" ? STALE_TOLERANCE_MS : CACHED_TOLERANCE_MS,
      });
    }
  }

  async #continues(): Promise<boolean> {
    await this.#datacenter.sleep(2 * INTERVAL_MS * this.#random.float());
    return !this.#isStopped;
  }
}
