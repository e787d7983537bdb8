/**
 * Measures the effects of network faults on simulated clusters, and the time until they recover.
 * Run `npm run build` first.
 *
 *     npx node scripts/sim/gossip-faults.ts
 *
 * Environment variables select the runs: `MEMBERS=100 SEEDS=1,2,3 LOSS=0,0.05,0.3`.
 */
import type { SimCluster } from "../../dist/gossip/testkit.js";
import { nonEmpty } from "../required.ts";
import {
  joinInTree,
  keepJoining,
  MINUTE_MS,
  nodeAt,
  printTitle,
  startJoinedPool,
  type PoolOptions,
} from "./gossip-pool.ts";

const SEEDS = (process.env.SEEDS ?? "1,2,3").split(",");
const MEMBERS = (process.env.MEMBERS ?? "100").split(",").map(Number);
const LOSS = (process.env.LOSS ?? "0,0.05,0.3").split(",").map(Number);

interface Fault {
  readonly name: string;
  /** If true, unreachable members cannot be distinguished from failed ones. */
  readonly isCut: boolean;
  /** Injects the fault, and removes it again. */
  readonly inject: (pool: SimCluster) => Promise<void>;
}

const FAULTS: readonly Fault[] = [
  {
    name: "one link loses all packets in one direction for two minutes",
    isCut: false,
    inject: async (pool) => {
      const [a, b] = [nodeAt(pool, 0), nodeAt(pool, 1)];
      const fault = pool.world.network.links.fault(({ kind, from, to }) => {
        return kind === "datagram" && from === a.host && to === b.host ? "drop" : "pass";
      });
      await pool.advance(2 * MINUTE_MS);
      fault[Symbol.dispose]();
    },
  },
  {
    name: "all packets of one member are lost for a minute",
    isCut: true,
    inject: async (pool) => {
      const [muted, ...others] = nonEmpty(pool.nodes);
      const rest = others.map(({ host }) => host);
      const cut = pool.world.network.links.cut([muted.host], rest);
      await pool.advance(MINUTE_MS);
      cut[Symbol.dispose]();
      void keepJoining(muted, nodeAt(pool, 1));
    },
  },
  {
    name: "partition into two halves for a minute",
    isCut: true,
    inject: async (pool) => {
      const hosts = pool.nodes.map(({ host }) => host);
      const middle = hosts.length / 2;
      const { links } = pool.world.network;
      const cut = links.partition(hosts.slice(0, middle), hosts.slice(middle));
      await pool.advance(MINUTE_MS);
      cut[Symbol.dispose]();
      void keepJoining(nodeAt(pool, 0), nodeAt(pool, -1));
    },
  },
  {
    name: "all members are killed and restarted",
    isCut: false,
    inject: async (pool) => {
      const old = [...pool.nodes];
      for (const node of old) await pool.kill(node);
      for (const { name, host } of old) await pool.startNode(name, host);
      joinInTree(pool);
    },
  },
  {
    name: "a second member uses a taken name for a minute",
    isCut: false,
    inject: async (pool) => {
      const [first, taken] = [nodeAt(pool, 0), nodeAt(pool, 1)];
      const second = await pool.startNode(taken.name, "10.99.0.1");
      void keepJoining(second, first);
      await pool.advance(MINUTE_MS);
      for (const { name, gossip } of pool.nodes) {
        if (name === taken.name) continue;
        const address = Buffer.from(gossip.member(taken.name)?.addr ?? []).join(".");
        if (address !== taken.host) {
          throw new Error(`${name} accepted the second member, at ${address}`);
        }
      }
      await pool.kill(second);
    },
  },
];

printTitle(
  "faults, worst result of the seeds",
  SEEDS,
  "fault | members | loss | false deaths | recovered after | wrong member lists a minute later",
);
for (const { name, isCut, inject } of FAULTS) {
  for (const members of MEMBERS) {
    for (const lossRatio of LOSS) {
      const rows = [];
      for (const seed of SEEDS) rows.push(await measure(inject, { members, lossRatio, seed }));
      const deaths = Math.max(...rows.map((row) => row.deaths));
      const healMs = Math.max(...rows.map((row) => row.healMs));
      const wrong = Math.max(...rows.map((row) => row.wrong));
      const healS = `${(healMs / 1000).toFixed(1)} s`;
      const line = [name, members, `${lossRatio * 100} %`, isCut ? "-" : deaths, healS, wrong];
      console.log(line.join(" | "));
    }
  }
}

/**
 * @returns number of false deaths, ms from the end of the fault until all member lists are
 *   complete, and number of wrong lists a minute later
 */
async function measure(
  inject: Fault["inject"],
  { members, lossRatio, seed }: Required<Pick<PoolOptions, "members" | "lossRatio" | "seed">>,
) {
  const pool = await startJoinedPool({ members, seed, lossRatio });
  pool.notifications.length = 0;
  await inject(pool);
  const deaths = pool.notifications.filter(({ event }) => event === "dead").length;
  const healMs = await pool.runUntil(() => pool.isConverged, 20 * MINUTE_MS);
  await pool.advance(MINUTE_MS);
  const wrong = pool.findWrongViews().length;
  await pool[Symbol.asyncDispose]();
  return { deaths, healMs: healMs ?? Number.POSITIVE_INFINITY, wrong };
}
