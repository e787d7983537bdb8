/**
 * Measures the accuracy of network coordinates: compares the servers' estimated round-trip
 * times with those of a simulated network. Each server pings the others in turn, like gossip in the
 * WAN pool. Takes seconds. Run `npm run build` first.
 *
 *     npx node scripts/sim/coordinate-figures.ts
 *
 * Environment variables select the runs: `NODES=200 SEEDS=1,2,3 MINUTES=2,5,10,30`.
 */
import { WAN_PROFILE } from "../../dist/gossip/index.js";
import { SimRandom } from "../../dist/platform/sim/index.js";
import { distanceNs, Vivaldi } from "../../dist/gossip/serf/vivaldi.js";
import { required } from "../required.ts";

const NODE_COUNT = Number(process.env.NODES ?? 200);
const SEEDS = (process.env.SEEDS ?? "1,2,3,4,5").split(",");
const MINUTES = (process.env.MINUTES ?? "1,2,5,10,30").split(",").map(Number);
const DATACENTER_COUNT = 5;
/** Smaller differences are ignored when the order of servers is compared. */
const DIFFERENCE_MIN_MS = 10;

/** Returns the round-trip time in ms between two datacenters or servers, by their index. */
type RoundTripTimes = (a: number, b: number) => number;

const at = <T>(list: readonly T[], index: number) => required(list[index], `element ${index}`);

const NETWORKS: Record<string, (random: SimRandom) => RoundTripTimes> = {
  "60 ms between any two datacenters": () => () => 60,
  "datacenters on a map, 20 to 300 ms": (random) => {
    const positions = Array.from({ length: DATACENTER_COUNT }, () => ({
      x: random.float(),
      y: random.float(),
    }));
    return (a, b) => {
      const [from, to] = [at(positions, a), at(positions, b)];
      const distance = Math.hypot(from.x - to.x, from.y - to.y);
      return 20 + 280 * Math.min(1, distance);
    };
  },
};
/** Round-trip time within a datacenter. */
const LOCAL_MS = 1;
/** Maximum additional round-trip time of each machine. */
const ACCESS_MS = 2;
/**
 * A round trip takes up to JITTER longer than the minimum; one in SLOW_EVERY takes up to SLOW_MS
 * more.
 */
const JITTER = 0.1;
const SLOW_EVERY = 50;
const SLOW_MS = 200;

console.log(
  `${NODE_COUNT} servers in ${DATACENTER_COUNT} datacenters; medians of seeds ${SEEDS.join(", ")}`,
);
for (const [name, createNetwork] of Object.entries(NETWORKS)) {
  console.log(`\n${name}\n`);
  console.log(
    "| after | error, all pairs | error between datacenters | 90 % of pairs | correct order |",
  );
  console.log("| ---: | ---: | ---: | ---: | ---: |");
  const runs = SEEDS.map((seed) => simulate(seed, createNetwork));
  for (const [i, minutes] of MINUTES.entries()) {
    const rows = runs.map((run) => at(run, i));
    const cells = at(rows, 0).map((_, column) =>
      percent(median(rows.map((row) => at(row, column)))),
    );
    console.log(`| ${minutes} min | ${cells.join(" | ")} |`);
  }
}

/** Returns one row for each of MINUTES. */
function simulate(seed: string, createNetwork: (random: SimRandom) => RoundTripTimes) {
  const random = new SimRandom(`coordinates ${seed}`);
  const between = createNetwork(random);
  const access = Array.from({ length: NODE_COUNT }, () => random.float() * ACCESS_MS);
  const nodes = access.map(() => new Vivaldi(random.fork("node")));
  const minRttMs = (a: number, b: number) => {
    const [dcA, dcB] = [a % DATACENTER_COUNT, b % DATACENTER_COUNT];
    return (dcA === dcB ? LOCAL_MS : between(dcA, dcB)) + at(access, a) + at(access, b);
  };
  const typicalRttMs = (a: number, b: number) => minRttMs(a, b) * (1 + JITTER / 2);
  /** For each server, the others that it has not yet pinged in this turn. */
  const targets = nodes.map((): number[] => []);
  const rows = [];
  const roundsPerMinute = 60_000 / WAN_PROFILE.probeIntervalMs;
  for (let round = 1; rows.length < MINUTES.length; round += 1) {
    for (const [a, node] of nodes.entries()) {
      if (at(targets, a).length === 0) targets[a] = shuffledOthers(a, random);
      const b = required(at(targets, a).pop(), "another server");
      const slowMs = random.chance(1 / SLOW_EVERY) ? random.float() * SLOW_MS : 0;
      const rttMs = minRttMs(a, b) * (1 + random.float() * JITTER) + slowMs;
      node.observe(String(b), at(nodes, b).coordinate, rttMs / 1000);
    }
    if (round >= at(MINUTES, rows.length) * roundsPerMinute) {
      rows.push(compareWithNetwork(nodes, typicalRttMs));
    }
  }
  return rows;
}

function shuffledOthers(own: number, random: SimRandom) {
  return Array.from({ length: NODE_COUNT }, (_, other) => ({ other, rank: random.float() }))
    .filter(({ other }) => other !== own)
    .sort((a, b) => a.rank - b.rank)
    .map(({ other }) => other);
}

/**
 * Returns relative errors: median of all pairs, median between datacenters, 90th percentile; and
 * the share of correctly ordered pairs.
 */
function compareWithNetwork(nodes: readonly Vivaldi[], typicalRttMs: RoundTripTimes) {
  const coordinates = nodes.map(({ coordinate }) => coordinate);
  const estimated = coordinates.map((a) => coordinates.map((b) => distanceNs(a, b) / 1e6));
  const real = coordinates.map((_, a) => coordinates.map((__, b) => typicalRttMs(a, b)));
  const all = [];
  const across = [];
  let [comparedCount, rightCount] = [0, 0];
  for (let a = 0; a < coordinates.length; a += 1) {
    const [estimatedMs, realMs] = [at(estimated, a), at(real, a)];
    for (let b = 0; b < coordinates.length; b += 1) {
      if (a === b) continue;
      const error = Math.abs(at(estimatedMs, b) - at(realMs, b)) / at(realMs, b);
      all.push(error);
      if (a % DATACENTER_COUNT !== b % DATACENTER_COUNT) across.push(error);
      for (let c = b + 1; c < coordinates.length; c += 1) {
        const apartMs = at(realMs, b) - at(realMs, c);
        if (c === a || Math.abs(apartMs) <= DIFFERENCE_MIN_MS) continue;
        comparedCount += 1;
        if (at(estimatedMs, b) - at(estimatedMs, c) > 0 === apartMs > 0) rightCount += 1;
      }
    }
  }
  return [median(all), median(across), quantile(all, 0.9), rightCount / comparedCount];
}

function quantile(values: readonly number[], share: number) {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length * share)] ?? NaN;
}
function median(values: readonly number[]) {
  return quantile(values, 0.5);
}
function percent(share: number) {
  return `${(share * 100).toFixed(1)} %`;
}
