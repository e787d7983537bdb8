/** The workload "mix", a production mix: its sizes and rates. */
import { describeWarmRows } from "../harness/warm-rows.ts";
import { Keys, Locks } from "./keys.ts";
import { forEachConcurrently, inTurn, times, type Load } from "./load.ts";
import { runLookups } from "./lookups.ts";
import type { SecureCluster } from "./secure-cluster.ts";
import { ON_AGENT_EVERY, planServices, Services } from "./services.ts";

export const FULL_SIZE = { clients: 5, instances: 5000, watchers: 2000 };
/**
 * The counts and rates below are those of the full size, and scale with the number of instances.
 */
const COUNTS = { teams: 50, keys: 1000, locks: 100 };
/** Operations per second. In addition, each check runs and each session is renewed every 10 s. */
const RATES = {
  lookups: 100,
  keyReads: 100,
  keyWrites: 10,
  watchedKeyWrites: 5,
  checkChanges: 4,
  deployments: 2,
  lockHandovers: 2,
};
export type Rates = typeof RATES;

/** The other blocking queries are for services, except two for each lock. */
const KEY_WATCHERS_SHARE = 0.15;

/** `bench/run.ts --set NAME=VALUE` changes them, for both products. */
export const DEFAULT_SETTINGS = {
  /**
   * The share of the full size. Two products of the full size need more than two cores together.
   */
  size: 0.2,
  warmUpSeconds: 30,
  /** The length of each of the two measurements. */
  seconds: 40,
  /** The time from the start of the load to the second measurement. 0 omits that measurement. */
  warmAfterSeconds: 360,
};
export type MixSettings = typeof DEFAULT_SETTINGS;

/** The owner of a service. It also uses keys and locks, and watches other services. */
export interface Application {
  /** The name of its service. */
  readonly name: string;
  /** The number of its instances. */
  readonly size: number;
  readonly team: string;
  readonly token: string;
}

/** Returns the numbers of clients, instances and watchers for a share of the full size. */
export const sizesOf = (size: number) => ({
  clients: FULL_SIZE.clients,
  instances: Math.round(size * FULL_SIZE.instances),
  watchers: Math.round(size * FULL_SIZE.watchers),
});

export function describe({ size, warmUpSeconds, seconds, warmAfterSeconds } = DEFAULT_SETTINGS) {
  const { clients, instances, watchers } = sizesOf(size);
  const rates = scaled(RATES, (rate) => Number((rate * size).toPrecision(2)));
  return (
    `Three servers and ${clients} clients with ACLs, mutual TLS and gossip encryption have ` +
    `${instances} instances with checks, ${Math.ceil(size * COUNTS.locks)} locks and ${watchers} blocking queries. ` +
    `The clients check ${instances / ON_AGENT_EVERY} instances every 10 s; the others are on nodes without an agent. ` +
    `Each second has ${rates.lookups} DNS lookups, ${rates.keyReads} KV reads, ` +
    `${rates.keyWrites + rates.watchedKeyWrites} KV writes with \`cas\`, ${rates.checkChanges} changes of checks, ` +
    `${rates.deployments} replaced instances and ${rates.lockHandovers} handovers of locks. ` +
    "The servers share one disk, and the clients keep their files in memory. " +
    `The load is measured for ${seconds} s after ${warmUpSeconds} s. ${describeWarmRows(warmAfterSeconds)}`
  );
}

function scaled<Name extends string>(
  numbers: Record<Name, number>,
  scale: (value: number) => number,
) {
  const result = { ...numbers };
  for (const name in numbers) result[name] = scale(numbers[name]);
  return result;
}

/** Fills a started cluster. The returned `run` starts the operations; `load.stop` ends them. */
export async function prepareMix(
  cluster: SecureCluster,
  load: Load,
  {
    instances,
    watchers,
    rateFactor = 1,
  }: { instances: number; watchers: number; rateFactor?: number },
) {
  const share = instances / FULL_SIZE.instances;
  const counts = scaled(COUNTS, (count) => Math.ceil(count * share));
  const rates = scaled(RATES, (rate) => rate * share * rateFactor);
  const { clients } = cluster;
  const applications = await createApplications(cluster, instances, counts.teams);

  const services = new Services(load, clients, applications);
  const keys = new Keys(load, clients, applications, counts.keys);
  const locks = new Locks(load, clients, applications, counts.locks);
  await services.register(cluster);
  await keys.create(cluster);
  await locks.create();
  const keyWatchers = Math.ceil(watchers * KEY_WATCHERS_SHARE);
  await keys.watch(keyWatchers);
  await services.watch(watchers - keyWatchers - 2 * counts.locks);

  const run = (round = 1) => {
    services.run(rates, round);
    keys.run(rates);
    locks.run(rates);
    runLookups(load, clients, services.all, rates.lookups);
  };
  return { services, applications, run };
}

/** Gives each application a token with its service identity, and the policy of its team. */
async function createApplications(
  cluster: SecureCluster,
  instanceCount: number,
  teamCount: number,
) {
  const teams = times(teamCount, (i) => `team-${i}`);
  await forEachConcurrently(teams, (Name) => {
    const Rules = `key_prefix "${Name}/" { policy = "write" } session_prefix "client-" { policy = "write" }`;
    return cluster.manage("PUT", "/v1/acl/policy", { Name, Rules });
  });
  const applications: Application[] = [];
  await forEachConcurrently(planServices(instanceCount), async ({ name, size }, i) => {
    const team = inTurn(teams, i);
    const token = await cluster.createToken({
      ServiceIdentities: [{ ServiceName: name }],
      Policies: [{ Name: team }],
    });
    applications[i] = { name, size, team, token };
  });
  return applications;
}
