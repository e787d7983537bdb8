/**
 * Intentions in a cluster of Rollcall and Consul 1.16.4, with each of them as the leader. The
 * follower never becomes a voter. Requests go through a client agent of the follower's program.
 *
 * @module-tag ci
 */
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { replayTranscript } from "../../../src/agent/intentions/testkit.ts";
import { eventually, http, startCluster } from "../harness/index.ts";

const TRANSCRIPT = fileURLToPath(
  new URL("../../../src/agent/intentions/testdata/consul-1.16.txt", import.meta.url),
);

test.each([
  { leader: "consul-1.16", follower: "rollcall" },
  { leader: "rollcall", follower: "consul-1.16" },
] as const)(
  "a $leader leader with a $follower follower responds as recorded, and both have equal entries after each write",
  { tags: ["consul-1_16"] },
  async ({ leader, follower }) => {
    await using cluster = await startCluster({
      servers: [leader, follower],
      clients: [follower],
      bootstrap: "first",
      serverFlags: ['-hcl=autopilot { server_stabilization_time = "1h" }'],
    });
    const [LEADER = "", FOLLOWER = "", CLIENT = ""] = cluster.agents.map(({ address }) => address);
    const read = async (address: string): Promise<string> => {
      const paths = ["/v1/config/service-intentions?stale", "/v1/connect/intentions?stale"];
      const responses = await Promise.all(paths.map((path) => http(address, path)));
      return responses.map(({ body }) => body.trim()).join("\n");
    };
    const transcript = await replayTranscript(
      readFileSync(TRANSCRIPT, "utf8"),
      async ({ path, ...options }) => {
        const { status, body: text } = await http(CLIENT, path, options);
        const body = text.replaceAll("rpc error making call: ", "");
        // A client agent of Consul does not recognize this error of a read by ID.
        const response = { status: body === "Intention not found" ? 404 : status, body };
        const expected = await read(LEADER);
        await eventually(
          `the follower has ${expected}`,
          () => read(FOLLOWER),
          (own) => own === expected,
        );
        return response;
      },
    );
    await expect(transcript).toMatchFileSnapshot(TRANSCRIPT);
  },
);
