/**
 * Intentions in a cluster of Rollcall and Consul 1.16.4, with each of them as the leader. The follower never becomes a voter.
 * Requests go through a client agent of the follower's program.
 */
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { afterAll, describe, expect, test } from "vitest";
import { replayTranscript } from "../../src/agent/intentions/testkit.ts";
import { CONSUL_1_16 } from "../harness/consul-1.16.ts";
import { ServerFleet, waitForLeader } from "../harness/server-fleet.ts";
import { eventually, http, run } from "../harness/testkit.ts";

const LIMIT_MS = 60_000;
const TRANSCRIPT = fileURLToPath(
  new URL("../../src/agent/intentions/testdata/consul-1.16.txt", import.meta.url),
);

describe.skipIf(CONSUL_1_16 === undefined).each([
  { leader: "consul-1.16", follower: "rollcall-1.16", network: "127.0.49.1" },
  { leader: "rollcall-1.16", follower: "consul-1.16", network: "127.0.49.2" },
] as const)("a $leader leader with a $follower follower", ({ leader, follower, network }) => {
  const [LEADER, FOLLOWER, CLIENT] = [`${network}1`, `${network}2`, `${network}3`];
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
      fleet.startClient({ name: "client", address: CLIENT, implementation: follower }, [
        `-retry-join=${LEADER}`,
      ]);
      await waitForLeader([LEADER, FOLLOWER, CLIENT], LIMIT_MS);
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
});

test(
  "a client agent of Consul 1.8.7 reads and writes intentions after the migration",
  { timeout: 3 * LIMIT_MS },
  async () => {
    const [SERVER, CLIENT] = ["127.0.49.1", "127.0.49.2"];
    await using fleet = new ServerFleet(["-bootstrap"]);
    fleet.start({ name: "server", address: SERVER, implementation: "rollcall-1.16" });
    fleet.startClient({ name: "client", address: CLIENT, implementation: "consul" }, [
      `-retry-join=${SERVER}`,
      "-hcl=connect { enabled = true }",
    ]);
    await waitForLeader([SERVER, CLIENT], LIMIT_MS);
    const Sources = [
      { Name: "pay", Peer: "east", Action: "allow" },
      { Name: "api", Action: "allow" },
      { Name: "*", Action: "deny" },
    ];
    const body = JSON.stringify({ Kind: "service-intentions", Name: "db", Sources });
    expect((await http(SERVER, "/v1/config", { method: "PUT", body })).status).toBe(200);
    const intention = async (command: string, ...args: readonly string[]) =>
      (await run(["consul", "intention", command, `-http-addr=${CLIENT}:8500`, ...args])).stdout;
    expect(await intention("create", "-deny", "web", "db")).toBe("Created: web => db (deny)\n");
    await intention("create", "-replace", "web", "db");
    expect(await intention("delete", "api", "db")).toBe("Intention deleted.\n");
    expect(await intention("match", "db")).toBe("web => db (allow)\n* => db (deny)\n");
    expect((await http(SERVER, "/v1/config/service-intentions/db")).json()).toMatchObject({
      Sources: [Sources[0], { Name: "web" }, Sources[2]],
    });
  },
);
