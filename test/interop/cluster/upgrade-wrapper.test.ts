/**
 * `rollcall run` is upgraded and rolled back on its state file, each time during an outage.
 *
 * @module-tag ci
 */
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import {
  AGENT_NODE,
  createDirectory,
  eventually,
  Program,
  ROLLCALL,
  startCluster,
} from "../harness/index.ts";
import { fetchOnce } from "./orders-caller.ts";
import { buildPreviousRelease, PREVIOUS_RELEASE } from "./previous-release.ts";

const APP = [AGENT_NODE, fileURLToPath(new URL("orders-app.cjs", import.meta.url))];

test(
  `a wrapper restarts on the state file of ${PREVIOUS_RELEASE.version}, and the other way round`,
  { tags: ["previous-release", "nightly"] },
  async () => {
    const previous = await buildPreviousRelease();
    await using cluster = await startCluster("s1");
    const agent = cluster.agent("s1");
    const { address } = agent;
    const flags = `-name=orders -port=8080 -address=${address} -check=/health -config=orders/
      -http-addr=${address}:8500 -state-dir=${createDirectory()} -drain=0s -settle=1s`.split(/\s+/);
    const start = (program: string) =>
      new Program([program, "run", ...flags, "--", ...APP, address, "8080"]);

    const waitForMode = (mode: string) =>
      eventually(
        `the app runs with ${mode}`,
        () => fetchOnce(`http://${address}:8080/`),
        ({ body }) => body === mode,
      );
    const rollOut = async (mode: string): Promise<void> => {
      await cluster.waitForLeader();
      const { status } = await agent.request("/v1/kv/orders/mode", { method: "PUT", body: mode });
      expect(status).toBe(200);
      await waitForMode(mode);
      await eventually(
        "the instance is healthy",
        () => agent.request("/v1/health/service/orders?passing"),
        ({ body }) => body.includes("orders"),
      );
    };

    let wrapper = start(previous);
    await rollOut("v1");
    for (const [program, saved, next] of [
      [ROLLCALL, "v1", "v2"],
      [previous, "v2", "v3"],
    ] as const) {
      expect(await wrapper.kill("SIGTERM")).toBe(0);
      await agent.kill("SIGKILL");
      wrapper = start(program);
      await waitForMode(saved);

      agent.start();
      await rollOut(next);
      expect(wrapper.output).not.toMatch(/ignoring|discarding/);
    }
    expect(await wrapper.kill("SIGTERM")).toBe(0);
  },
);
