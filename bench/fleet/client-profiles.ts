/**
 * The differences between the client agents of the two products, as their servers see them.
 * Intervals are means in seconds, for a datacenter of `count` agents. Sources: agent/ae/ae.go and
 * agent/local/state.go of Consul 1.16.4, and src/agent/local/.
 */
import type { ProductName } from "../harness/workload.ts";
import type { WatchProtocol } from "./watch-protocols.ts";

/** 1 up to 128 agents, and one more for each doubling. */
const syncScale = (count: number) => Math.max(0, Math.ceil(Math.log2(count / 128))) + 1;

export interface ClientProfile {
  readonly watch: WatchProtocol;
  /** Returns the interval of anti-entropy. */
  readonly syncSeconds: (count: number) => number;
  /** The method with which a sync reads the services of the node. */
  readonly servicesMethod: "Catalog.NodeServices" | "Catalog.NodeServiceList";
  /** Whether a sync reads the services and the checks at the same time. */
  readonly readsTogether: boolean;
  readonly sendsServiceWithCheck: boolean;
  readonly shufflesServers: boolean;
  readonly provesGossipKey: boolean;
  readonly pingSeconds: number | undefined;
}

const ROLLCALL: ClientProfile = {
  watch: "feed",
  syncSeconds: (count) => 90 * syncScale(count),
  servicesMethod: "Catalog.NodeServices",
  readsTogether: true,
  sendsServiceWithCheck: false,
  shufflesServers: false,
  provesGossipKey: true,
  /** The connections send the pings of src/rpc/yamux/yamux-session.ts. */
  pingSeconds: undefined,
};

export const CLIENT_PROFILES: Partial<Record<ProductName, ClientProfile>> = {
  rollcall: ROLLCALL,
  consul: {
    watch: "subscribe",
    syncSeconds: (count) => 60 + 30 * syncScale(count),
    servicesMethod: "Catalog.NodeServiceList",
    readsTogether: false,
    sendsServiceWithCheck: true,
    /** Only for calls. Subscriptions stay on their server. */
    shufflesServers: true,
    provesGossipKey: false,
    pingSeconds: 30,
  },
};

/** The same in both products. */
export const coordinateSeconds = (count: number) => 1.5 * Math.max(15, count / 64);
export const rebalanceSeconds = (count: number) => 1.25 * Math.max(120, count / 64);
