/**
 * Sends DNS lookups for `web` to client agents, which answer most of them from feeds. The checks:
 *
 * 1. Each answer has exactly the healthy instances of one state of the service, as one set of the
 *    token's permissions selects them.
 * 2. No server had replaced that state, or those permissions, `max_stale` before the lookup.
 */
import { query, showMessage } from "../../../src/dns/testkit.ts";
import { deadlineSignal } from "../../../src/platform/index.ts";
import type { SimRandom } from "../../../src/platform/sim/index.ts";
import type { Datacenter } from "../datacenter/datacenter.ts";
import { pick } from "../harness/pick.ts";
import { READER, ROOT, type Instance, type WatchedService } from "./watched-service.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

const TIMEOUT_MS = 3000;
/**
 * The time that a result can age on its ways from the leader to a follower, and from there to an
 * agent. Neither of them can measure it.
 */
const TRANSIT_MS = 1000;

/** The DNS settings of a run. */
export interface LookupSettings {
  readonly token: string;
  readonly maxStaleMs: number;
  readonly hcl: string;
}

export function drawLookupSettings(random: SimRandom): LookupSettings {
  const token = pick(random, [ROOT, READER]);
  const maxStaleMs = pick(random, [3000, 4000, 3_600_000]);
  const hcl = `dns_config { max_stale = "${maxStaleMs}ms" }`;
  return { token, maxStaleMs, hcl };
}

export class ServiceLookups {
  readonly #datacenter: Datacenter;
  readonly #service: WatchedService;
  readonly #settings: LookupSettings;

  constructor(datacenter: Datacenter, service: WatchedService, settings: LookupSettings) {
    this.#datacenter = datacenter;
    this.#service = service;
    this.#settings = settings;
  }

  /**
   * Sends one lookup, and returns the description of a wrong answer.
   *
   * @param tag "" for all instances
   */
  async validateAnswer(agent: SimAgent, tag: string): Promise<string | undefined> {
    const askedAtMs = this.#datacenter.clock.now();
    const found = await this.#lookUp(agent, tag);
    const possible = this.#possibleSince(askedAtMs - this.#settings.maxStaleMs - TRANSIT_MS, tag);
    if (found === undefined || possible.includes(found)) return undefined;
    return `${agent.name} shows in DNS at ${askedAtMs} ms [${found}], not [${possible.at(-1)}]`;
  }

  /** Reports whether an agent answers with the latest state. A deleted token gets an error. */
  async isCurrent(agent: SimAgent): Promise<boolean> {
    const found = await this.#lookUp(agent, "");
    return this.#possibleSince(this.#datacenter.clock.now(), "").includes(found ?? "");
  }

  #possibleSince(sinceMs: number, tag: string): readonly string[] {
    const isSelected = ({ Service, Checks }: Instance): boolean =>
      (tag === "" || Service.Tags?.includes(tag) === true) &&
      !Checks?.some(({ Status }) => Status === "critical");
    return this.#service.latestSince(sinceMs, this.#settings.token).map((instances) =>
      instances
        .filter(isSelected)
        .map(({ Node, Service }) => `${Service.Port} ${Node.Node}`)
        .toSorted()
        .join(),
    );
  }

  /** Returns the ports and nodes of the SRV records; undefined after an error or a timeout. */
  async #lookUp({ host }: SimAgent, tag: string): Promise<string | undefined> {
    const { clock, network } = this.#datacenter.world;
    const packet = query(`${tag && `${tag}.`}web.service.consul`, "SRV", { edns: 8192 });
    using deadline = deadlineSignal(clock, TIMEOUT_MS);
    const bytes = await network
      .at("10.0.7.1")
      .exchangeDatagram({ host, port: 8600 }, packet, { signal: deadline.signal })
      .catch(() => undefined);
    const reply = bytes && showMessage(bytes);
    if (reply?.rcode !== "NOERROR" && reply?.rcode !== "NXDOMAIN") return undefined;
    const targets = reply.answer.map((record) => /\d+ n\d+/.exec(record)?.[0] ?? record);
    return targets.toSorted().join();
  }
}
