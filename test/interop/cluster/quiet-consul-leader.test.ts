/**
 * Notifications, `rollcall status` and the web UI poll endpoints that only Rollcall has. That must
 * cause no errors in the log of a leader that runs Consul, or of the agents that ask.
 *
 * @module-tag consul-1_16
 * @module-tag nightly
 */
import { expect, test } from "vitest";
import { eventually, ROLLCALL, run, startCluster } from "../harness/index.ts";

/** Nothing listens there. The failed deliveries do not keep the sender from reading. */
const NOTIFY = '-hcl=notify { receiver "ops" { url = "http://127.0.0.1:1/" } }';

/** The endpoints that the web UI polls, beside those of `rollcall status`. */
const POLLED = ["history", "operator/autopilot/state", "peerings"];

test("polling causes no errors with a Consul leader", async () => {
  await using cluster = await startCluster({
    servers: ["consul-1.16", { flags: [NOTIFY] }],
    clients: ["rollcall"],
    bootstrap: "first",
  });
  const [, sender] = cluster.servers;
  const asking = [sender!, ...cluster.clients];
  await eventually(
    "the sender has read the cluster",
    async () => sender!.output,
    (log) => log.includes("Failed to deliver a notification"),
  );

  for (const agent of [...asking, ...asking]) {
    await run([ROLLCALL, "status", `-http-addr=${agent.address}:8500`]);
    for (const path of POLLED) await agent.request(`/v1/${path}`);
  }

  const lines = [...cluster.servers, ...cluster.clients].flatMap(({ name, output }) =>
    output.split("\n").map((line) => `${name}: ${line}`),
  );
  expect(lines.filter((line) => /can't find|unrecognized RPC/.test(line))).toEqual([]);
});
