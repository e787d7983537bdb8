/**
 * The differences between the client agents of the two products, as their servers see them.
 * Intervals are means in seconds, for a datacenter of `count` agents. Sources: agent/ae/ae.go and
 * agent/local/state.go of Consul 1.16.4, and src/agent/local/.
 */

/** 1 up to 128 agents, and one more for each doubling. */
const syncScale = (count) => Math.max(0, Math.ceil(Math.log2(count / 128))) + 1;

export const CLIENT_PROFILES = {
  rollcall: {
    watch: "feed",
    syncSeconds: (count) => 90 * syncScale(count),
    servicesMethod: "Catalog.NodeServices",
    readsTogether: true,
    sendsServiceWithCheck: false,
    shufflesServers: false,
    provesGossipKey: true,
    /** The connections send the pings of src/rpc/yamux/yamux-session.ts. */
    pingSeconds: undefined,
  },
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
export const coordinateSeconds = (count) => 1.5 * Math.max(15, count / 64);
export const rebalanceSeconds = (count) => 1.25 * Math.max(120, count / 64);
