/** Intentions in a cluster of Rollcall and Consul 1.16.4, with each of them as the leader. The follower never becomes a voter. */
import { afterAll, describe, expect, test } from "vitest";
import { replayTranscript, TRANSCRIPT } from "../src/agent/intentions/testkit.ts";
import { CONSUL_1_16 } from "./consul-1.16.ts";
import { ServerFleet, waitForLeader } from "./server-fleet.ts";
import { eventually, http } from "./testkit.ts";

const LIMIT_MS = 60_000;

describe.skipIf(CONSUL_1_16 === undefined).each([
  { leader: "consul-1.16", follower: "rollcall-1.16", network: "127.0.49.1" },
  { leader: "rollcall-1.16", follower: "consul-1.16", network: "127.0.49.2" },
] as const)("a $leader leader with a $follower follower", ({ leader, follower, network }) => {
  const [LEADER, FOLLOWER] = [`${network}1`, `${network}2`];
  const fleet = new ServerFleet(['-hcl=autopilot { server_stabilization_time = "1h" }']);
  afterAll(() => fleet[Symbol.asyncDispose]());

  test(
    "responds as recorded, and both have equal entries after each write",
    { timeout: 4 * LIMIT_MS },
    async () => {
      fleet.start({ name: "leader", address: LEADER, implementation: leader }, ["-bootstrap"]);
      await waitForLeader([LEADER], LIMIT_MS);
      fleet.start({ name: "follower", address: FOLLOWER, implementation: follower }, [
        `-retry-join=${LEADER}`,
      ]);
      await waitForLeader([LEADER, FOLLOWER], LIMIT_MS);
      const read = async (address: string): Promise<string> => {
        const paths = ["/v1/config/service-intentions?stale", "/v1/connect/intentions?stale"];
        const responses = await Promise.all(paths.map((path) => http(address, path)));
        return responses.map(({ body }) => body.trim()).join("\n");
      };
      const transcript = await replayTranscript(async ({ path, ...options }) => {
        const response = await http(LEADER, path, options);
        const expected = await read(LEADER);
        await eventually(
          `the follower has ${expected}`,
          () => read(FOLLOWER),
          (own) => own === expected,
        );
        return response;
      });
      await expect(transcript).toMatchFileSnapshot(TRANSCRIPT);
    },
  );
});
