/**
 * A single server for tests, and its LAN pool. The server is alive, so that it is registered and
 * can have sessions.
 */
import { testConfig } from "../config/testkit.ts";
import { testMemory } from "../limits/testkit.ts";
import { noLogger, noMeter } from "../platform/index.ts";
import type { PoolMember } from "../rpc/index.ts";
import type { ServerPool } from "./routing/server-pool.ts";
import { startServer, type Server } from "./server.ts";
import type { ServerOptions } from "./server-setup.ts";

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
  askAgent: () => Promise.resolve([]),
  joinAgent: () => {},
  setDataAsideAtStart: () => Promise.resolve(),
  hasSetDataAside: () => false,
  otherClusters: () => [],
  refusalAsOldOf: () => undefined,
  storedVersionOf: () => undefined,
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

/**
 * Starts a server without an agent around it. By default it is alone in its pool, has `testConfig`,
 * logs nothing, and throws if it fails.
 */
export const startBareServer = (
  options: Pick<ServerOptions, "platform"> & Partial<ServerOptions>,
): Promise<Server> =>
  startServer({
    memory: testMemory(),
    meter: noMeter,
    logger: noLogger,
    config: testConfig,
    nodeId: NODE_ID,
    pool: singleServerPool,
    onFailure: (message) => {
      throw new Error(message);
    },
    ...options,
  });
