/** The settings, clusters and rows of the `scale-out` workload. */

export const DEFAULT_SETTINGS = {
  millicores: 200,
  mebibytes: 1024,
  /** The latency within which 99% of the responses must arrive. */
  p99Ms: 250,
  /** The concurrent reads at each server. A load that misses `p99Ms` is halved. */
  concurrency: 128,
  /** The warm-up with reads. DNS lookups run less code, and get a quarter of it. */
  warmUpSeconds: 8,
  /** The length of each measurement. */
  seconds: 3,
  /** The consistency mode of the reads. With `stale`, the linearizability check must fail. */
  mode: "consistent",
};
export type ScaleOutSettings = typeof DEFAULT_SETTINGS;

export const VOTERS = 3;
/** Fits within a limit of 20,000 open files. */
export const WATCHERS_MAX = 19_000;

/** Only Consul Enterprise has read replicas. */
export const SHAPES = [
  { product: "consul", replicas: 0 },
  { product: "rollcall", replicas: 0 },
  { product: "rollcall", replicas: 2 },
  { product: "rollcall", replicas: 4 },
] as const;
export type Shape = (typeof SHAPES)[number];

export const FIGURES = {
  reads: { title: "Consistent reads per second", unit: "1/s" },
  dns: { title: "DNS lookups per second", unit: "1/s" },
  watchers: { title: "Watchers of one key", unit: "watchers" },
  "reads-at-all": {
    title: "Consistent reads per second if the leader is saturated too",
    unit: "1/s",
  },
  "leader-read": { title: "Leader's CPU time per read at another server (µs)", unit: "µs" },
  "leader-write": { title: "Leader's CPU time per write (µs)", unit: "µs" },
};
export type Figure = keyof typeof FIGURES;

export const rowIdOf = (figure: string, replicas: number) => `${figure}-${replicas}-replicas`;
