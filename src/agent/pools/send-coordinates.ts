/**
 * Periodically writes this agent's network coordinate to the catalog (Consul: agent/agent.go,
 * `sendCoordinate`). The interval grows with the pool: all agents together send at most 64 updates
 * per second.
 */
import type { RuntimeConfig } from "../../config/index.ts";
import { messageOf, RollcallError } from "../../errors/index.ts";
import type { Logger, Platform } from "../../platform/index.ts";
import type { Delegate } from "../../rpc/index.ts";
import type { DescribeToken } from "../identity/describe-token.ts";
import { SEGMENT } from "./gossip-pool.ts";
import type { Pools } from "./pools.ts";

const INTERVAL_MIN_MS = 15_000;
const UPDATES_PER_SECOND_MAX = 64;

interface SendCoordinatesOptions {
  readonly platform: Platform;
  readonly logger: Logger;
  readonly config: () => RuntimeConfig;
  readonly pools: Pools;
  readonly delegate: Delegate;
  readonly describeToken: DescribeToken;
}

/** Sends this agent's coordinate until disposed. */
export function sendCoordinates(options: SendCoordinatesOptions): Disposable {
  const { clock, random } = options.platform;
  const { lan } = options.pools;
  let isStopped = false;
  const schedule = (): Disposable => {
    const scaledMs = (lan.members().length / UPDATES_PER_SECOND_MAX) * 1000;
    const intervalMs = Math.max(INTERVAL_MIN_MS, scaledMs);
    const splayMs = random.float() * intervalMs;
    return clock.after(intervalMs + splayMs, () => {
      void sendCoordinate(options).then(() => {
        if (!isStopped) timer = schedule();
      });
    });
  };
  let timer = schedule();
  return {
    [Symbol.dispose]: () => {
      isStopped = true;
      timer[Symbol.dispose]();
    },
  };
}

async function sendCoordinate(options: SendCoordinatesOptions): Promise<void> {
  const { delegate, logger, config, pools, describeToken } = options;
  const { datacenter: Datacenter, nodeName: Node } = config();
  if (pools.identity.nameConflict.owner !== undefined) return;
  try {
    const Coord = pools.lan.coordinate();
    await delegate.call("Coordinate.Update", { Datacenter, Node, Segment: SEGMENT, Coord });
  } catch (error) {
    if (error instanceof RollcallError && error.code === "request/forbidden") {
      logger.warn("Coordinate update blocked by ACLs", await describeToken(config().tokens.agent));
      return;
    }
    logger.error("Coordinate update error", { error: messageOf(error) });
  }
}
