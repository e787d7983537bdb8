/** The conditions of a move: the versions, the configuration, and the state of the servers. */
import {
  agents,
  expectedServers,
  isSingleServer,
  NO_CONFIG,
  ofCluster,
  olderVersions,
  versionsBetween,
  votingServers,
} from "../facts.ts";
import { isReadReplica } from "../read-cluster.ts";
import type { Detection, Rows } from "./row.ts";

export const CONDITIONS: Rows<Detection> = {
  version: {
    blocker: [
      "Rollcall works only alongside Consul 1.16 to 2.1.",
      (facts) => versionsBetween(facts, "2.2.0"),
    ],
  },
  "old-servers": {
    blocker: [
      "Rollcall refuses servers that are older than Consul 1.16. Upgrade them to Consul 1.16 first. From Consul 1.8, you can also migrate to Rollcall 3.0.0, and then upgrade Rollcall.",
      (facts) => olderVersions(facts, "servers"),
    ],
  },
  "old-clients": {
    difference: [
      "These client agents can stay in the cluster. Rollcall implements the Consul 1.16 HTTP API, so test your apps against that API before you replace them, and roll back only to Consul 1.16.",
      (facts) => olderVersions(facts, "clients"),
    ],
  },
  "untested-version": {
    difference: [
      "Only Consul 1.16 has been tested. Try the move on a copy of the cluster first.",
      (facts) => versionsBetween(facts, "1.17.0", "2.2.0"),
    ],
  },
  "later-records": {
    difference: [
      "Consul 1.16 cannot store these parts of your data, so a Rollcall leader won't add servers running that version. Remove the data before you go back to Consul 1.16.",
      ({ snapshot }) => snapshot.laterRecords,
    ],
  },
  "config-errors": {
    blocker: [
      "The agent won't start with this configuration.",
      ({ config }) => config?.errors ?? [NO_CONFIG],
    ],
  },
  "config-warnings": {
    difference: [
      "The agent will log these warnings.",
      ({ config }) => config?.warnings ?? [NO_CONFIG],
    ],
  },
  snapshot: {
    blocker: [
      "Rollcall cannot load this state, so the other findings are incomplete. Please report it.",
      ({ snapshot }) => snapshot.faults,
    ],
  },
  "read-replicas": {
    blocker: [
      "Consul lets these servers vote despite read_replica, but Rollcall would not. Restart them without that setting, and add read replicas after the move.",
      agents((agent) => !agent.isRollcall && isReadReplica(agent)),
    ],
  },
  bootstrap: {
    difference: [
      "These servers form a new cluster if they ever start without their data, for example while you go back to Consul. Remove bootstrap or bootstrap_expect = 1.",
      agents(
        ({ tags }, { cluster }) =>
          tags["bootstrap"] === "1" && cluster !== undefined && votingServers(cluster).length > 1,
      ),
    ],
  },
  "servers-not-ready": {
    wait: [
      "These servers are not yet healthy, caught-up voters.",
      ofCluster((cluster) =>
        votingServers(cluster)
          .filter(({ role, isHealthy }) => !isHealthy || role === "nonvoter")
          .map(({ name }) => name),
      ),
    ],
  },
  "servers-missing": {
    wait: [
      "A server is missing. Migrating without downtime requires three servers, and at least as many as bootstrap_expect.",
      ofCluster((cluster) => {
        const wanted = isSingleServer(cluster) ? 1 : Math.max(3, expectedServers(cluster));
        const { length } = votingServers(cluster);
        return length < wanted ? [`${length} of ${wanted} servers`] : [];
      }),
    ],
  },
  sessions: {
    difference: [
      "If gossip marks one of these servers as failed while it restarts, its sessions end and release their locks.",
      agents(
        ({ name, isServer, isRollcall }, { snapshot }) =>
          isServer && !isRollcall && snapshot.state.sessionsOfNode(name).length > 0,
      ),
    ],
  },
  datacenters: {
    difference: [
      "Migrate other datacenters separately, in any order. Check all of them before you start.",
      ofCluster(({ otherDatacenters }) => otherDatacenters),
    ],
  },
};
