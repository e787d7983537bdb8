/** Loads and starts the code of notifications, once a server has a receiver. */
import type { Duplex } from "node:stream";
import { messageOf } from "../../errors/index.ts";
import { NOTIFY_FEATURE, READINESS, type Readiness } from "../../model/index.ts";
import { onThreads } from "../../platform/index.ts";
import type { Notifier } from "../notify/index.ts";
import type { Base } from "./base.ts";
import type { Cluster } from "./cluster.ts";

const TAG = `ft_${NOTIFY_FEATURE}`;

/**
 * The time after its start in which a server leaves the notifications to the others. A server that
 * crashes soon after each start would otherwise keep taking them over, and nobody would send.
 */
const START_DELAY_MS = 30_000;

export class Notifications implements Disposable {
  readonly #base: Base;
  readonly #cluster: Cluster;
  readonly #connect: () => Duplex;
  #notifier: Notifier | undefined;
  #isClosed = false;

  /** @param connect opens a connection to the agent's HTTP API */
  constructor(base: Base, cluster: Cluster, connect: () => Duplex) {
    this.#base = base;
    this.#cluster = cluster;
    this.#connect = connect;
  }

  /** Applies the current configuration, which `requireValidNotify` has accepted. */
  async update(cause: "start" | "reload"): Promise<void> {
    const { platform, logger, config } = this.#base;
    const { role } = this.#cluster;
    if (role.kind !== "server") return;
    if (this.#notifier === undefined && config().notify.receivers.length === 0) return;

    const { Notifier } = await onThreads(platform.clock, import("../notify/index.ts"));
    // A reload can still be running when the agent stops.
    if (this.#isClosed) return;
    this.#notifier ??= new Notifier({
      platform,
      logger: logger.named("notify"),
      origin: () => ({
        datacenter: config().datacenter,
        server: config().nodeName,
        uiUrl: config().notify.uiUrl,
      }),
      server: role.notifications,
      connect: this.#connect,
      announce: (readiness) => this.#announce(readiness),
      delayMs: cause === "start" ? START_DELAY_MS : 0,
    });
    role.notifications.receivers = this.#notifier;
    this.#notifier.update(config().notify);
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#notifier?.[Symbol.dispose]();
  }

  #announce(readiness: Readiness | undefined): void {
    const { lan } = this.#cluster.pools;
    const { [TAG]: announced, ...others } = lan.local.tags;
    const value = readiness && String(READINESS[readiness]);
    if (lan.state !== "alive" || value === announced) return;
    // The local tags have changed even if the broadcast times out, so a failure is only logged.
    lan
      .setTags(value === undefined ? others : { ...others, [TAG]: value })
      .catch((error: unknown) => {
        const fields = { tag: TAG, error: messageOf(error) };
        this.#base.logger.warn("Failed to announce a gossip tag", fields);
      });
  }
}
