/** R13, a production mix: its sizes and rates. */
import { Keys, Locks } from "./keys.mjs";
import { forEachConcurrently, times } from "./load.mjs";
import { runLookups } from "./lookups.mjs";
import { ON_AGENT_EVERY, planServices, Services } from "./services.mjs";

export const FULL_SIZE = { clients: 5, instances: 5000, watchers: 2000 };
/** The counts and rates below are those of the full size, and scale with the number of instances. */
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
/** The other blocking queries are for services, except two for each lock. */
const KEY_WATCHERS_SHARE = 0.15;

export const DESCRIPTION =
  `Three servers and ${FULL_SIZE.clients} clients with ACLs, mutual TLS and gossip encryption have ` +
  `${FULL_SIZE.instances} instances with checks, ${COUNTS.locks} locks and ${FULL_SIZE.watchers} blocking queries. ` +
  `The clients check ${FULL_SIZE.instances / ON_AGENT_EVERY} instances every 10 s; the others are on nodes without an agent. ` +
  `Each second has ${RATES.lookups} DNS lookups, ${RATES.keyReads} KV reads, ` +
  `${RATES.keyWrites + RATES.watchedKeyWrites} KV writes, ${RATES.checkChanges} changes of checks, ` +
  `${RATES.deployments} replaced instances and ${RATES.lockHandovers} handovers of locks. ` +
  "The servers share one disk, and the clients keep their files in memory.";

const scaled = (numbers, scale) =>
  Object.fromEntries(Object.entries(numbers).map(([name, value]) => [name, scale(value)]));

/** Fills a started cluster, and starts the operations, which run until `load` stops. */
export async function startMix(cluster, load, { instances, watchers, rateFactor = 1 }) {
  const share = instances / FULL_SIZE.instances;
  const counts = scaled(COUNTS, (count) => Math.ceil(count * share));
  const rates = scaled(RATES, (rate) => rate * share * rateFactor);
  const { clients } = cluster;
  const applications = planServices(instances);
  await createTokens(cluster, applications, counts.teams);

  const services = new Services(load, clients, applications);
  const keys = new Keys(load, clients, applications, counts.keys);
  const locks = new Locks(load, clients, applications, counts.locks);
  await services.register(cluster);
  await keys.create(cluster);
  await locks.create();
  const keyWatchers = Math.ceil(watchers * KEY_WATCHERS_SHARE);
  await keys.watch(keyWatchers);
  await services.watch(watchers - keyWatchers - 2 * counts.locks);

  for (const part of [services, keys, locks]) part.run(rates);
  runLookups(load, clients, applications, rates.lookups);
  return { services, applications };
}

/** Gives each application a token with its service identity, and the policy of its team. */
async function createTokens(cluster, applications, teamCount) {
  const teams = times(teamCount, (i) => `team-${i}`);
  await forEachConcurrently(teams, (Name) => {
    const Rules = `key_prefix "${Name}/" { policy = "write" } session_prefix "client-" { policy = "write" }`;
    return cluster.manage("PUT", "/v1/acl/policy", { Name, Rules });
  });
  await forEachConcurrently(applications, async (application, i) => {
    application.team = teams[i % teams.length];
    application.token = await cluster.createToken({
      ServiceIdentities: [{ ServiceName: application.name }],
      Policies: [{ Name: application.team }],
    });
  });
}
