/**
 * A LAN pool for tests with a single server. The server is alive, so that it is registered and can
 * have sessions.
 */
import { testConfig } from "../config/testkit.ts";
import type { PoolMember } from "../rpc/index.ts";
import type { ServerPool } from "./routing/server-pool.ts";

export const NODE_ID = "11111111-1111-4111-8111-111111111111";

const ownMember: PoolMember = {
  name: testConfig.nodeName,
  address: testConfig.advertiseAddr,
  tags: {
    role: "consul",
    dc: "dc1",
    segment: "",
    id: NODE_ID,
    port: "8300",
    vsn: "2",
    raft_vsn: "3",
    build: "1.16.4:",
  },
  status: "alive",
  protocol: { current: 2, min: 1, max: 5 },
};

export const singleServerPool: ServerPool = {
  members: () => [ownMember],
  joinAddresses: () => [],
  askJoinAddresses: () => Promise.resolve([]),
  withdrawBootstrap: () => {},
  primaryKey: () => undefined,
  announceLeader: () => {},
  forceLeave: () => Promise.resolve(),
  fireConsulEvent: () => {},
  notifyAgentTask: () => {},
  keyring: () => Promise.resolve([]),
  wan: {
    ownName: "n1.dc1",
    members: () => [],
    subscribe: () => ({ [Symbol.dispose]: () => {} }),
    coordinates: () => new Map(),
  },
};
