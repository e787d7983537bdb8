/**
 * A datacenter of this version is federated with one of the previous release, or of Consul 1.16.
 * Programs in each datacenter watch a service of the other one.
 *
 * @module-tag ci
 */
import { expect, test } from "vitest";
import {
  eventually,
  startCluster,
  type AgentOptions,
  type AgentProcess,
} from "../harness/index.ts";
import { buildPreviousRelease, PREVIOUS_RELEASE } from "./previous-release.ts";
import { put, STABLE_FLAGS } from "./stable-cluster.ts";

/** With this many instances, a list is large enough to be sent as a delta. */
const INSTANCE_COUNT = 20;
const PATHS = ["/v1/health/service/web", "/v1/catalog/service/web"];

async function register(owner: AgentProcess, datacenter: string, at: number, Port: number) {
  const Service = { Service: "web", Port, Tags: [`of-${datacenter}`] };
  const registration = { Node: `node-${at}`, Address: "10.0.0.1", Service };
  expect((await put(owner, "/v1/catalog/register", registration)).status).toBe(200);
}

let lastPort = 50_000;

/** Follows three changes. The second query can start a feed, and the third can use its event. */
async function expectWatch(agent: AgentProcess, owner: AgentProcess, datacenter: string) {
  for (const path of PATHS) {
    let index = "0";
    for (let count = 0; count < 3; count += 1) {
      const port = (lastPort += 1);
      const watch = async (): Promise<string> => {
        const { status, headers, body } = await agent.request(
          `${path}?dc=${datacenter}&index=${index}`,
        );
        expect(status, body).toBe(200);
        index = String(headers["x-consul-index"]);
        return body;
      };
      const [body] = await Promise.all([
        eventually(`${agent.name} has the port ${port}`, watch, (it) => it.includes(`:${port},`)),
        register(owner, datacenter, count, port),
      ]);
      expect(body.split(`"of-${datacenter}"`)).toHaveLength(INSTANCE_COUNT + 1);
    }
  }
}

/** Each datacenter has a client agent of both programs. */
async function expectWatchesInBothDirections(other: AgentOptions): Promise<void> {
  const common = { flags: STABLE_FLAGS, clients: [{}, other] };
  await using dc1 = await startCluster({ ...common, dc: "dc1", servers: [{}] });
  const current = await dc1.waitForLeader();
  await using dc2 = await startCluster({ ...common, dc: "dc2", servers: [other], joinWan: dc1 });

  for (const [watching, owner, datacenter] of [
    [dc1, await dc2.waitForLeader(), "dc2"],
    [dc2, current, "dc1"],
  ] as const) {
    for (let at = 0; at < INSTANCE_COUNT; at += 1) await register(owner, datacenter, at, 80);
    for (const agent of watching.agents) {
      const read = () => agent.request(`/v1/catalog/nodes?dc=${datacenter}`);
      await eventually(`${agent.name} reaches ${datacenter}`, read, ({ status }) => status === 200);
      await expectWatch(agent, owner, datacenter);
    }
  }
}

test(
  `watches cross the link to and from ${PREVIOUS_RELEASE.version}`,
  { tags: ["previous-release", "nightly"] },
  async () => expectWatchesInBothDirections({ command: [await buildPreviousRelease()] }),
);

test("watches cross the link to and from Consul 1.16", { tags: ["consul-1_16", "nightly"] }, () =>
  expectWatchesInBothDirections({ implementation: "consul-1.16" }),
);
