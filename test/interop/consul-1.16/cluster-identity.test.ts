/**
 * The cluster ID beside a server of Consul, which has none.
 *
 * @module-tag extended
 */
import { expect, test } from "vitest";
import { eventually, startCluster, tagsOf, type AgentProcess } from "../harness/index.ts";

/** Returns the cluster IDs of the members that have one. */
async function clusterIdsAt(agent: AgentProcess): Promise<readonly string[]> {
  const members = (await agent.request("/v1/agent/members")).json() as {
    readonly Tags: Readonly<Record<string, string>>;
  }[];
  return members.flatMap(({ Tags }) => Tags["cluster"] ?? []);
}

test(
  "a cluster with an ID adds a server of Consul, and refuses another cluster",
  { tags: [...tagsOf("consul-1.16"), "nightly"] },
  async () => {
    await using own = await startCluster();
    await using other = await startCluster();
    const [server, foreign] = [own.agent("s1"), other.agent("s1")];
    const waitForId = (agent: AgentProcess) =>
      eventually(
        "a cluster ID",
        () => clusterIdsAt(agent),
        ({ length }) => length === 1,
      );
    const ids = await waitForId(server);
    expect(await waitForId(foreign)).not.toEqual(ids);
    const consul = own.addServer("consul-1.16");
    await own.waitForVoters();
    expect(await clusterIdsAt(consul)).toEqual(ids);

    const joiner = other.addServer({ name: "s3" });
    await eventually(
      "the ID of a new server",
      () => other.waitForLeader().then(() => clusterIdsAt(joiner)),
      ({ length }) => length === 2,
    );
    const { body } = await joiner.request(`/v1/agent/join/${server.address}`, { method: "PUT" });
    expect(body).toContain("is a server of another cluster");
    expect(await clusterIdsAt(consul)).toEqual(ids);
    await own.waitForVoters();
  },
);
