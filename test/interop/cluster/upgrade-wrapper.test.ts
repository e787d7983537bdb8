/**
 * `rollcall run` is upgraded and rolled back on its state file, each time during an outage.
 *
 * @module-tag ci
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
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
import { buildPreviousRelease, PREVIOUS_RELEASE, runOrThrow } from "./previous-release.ts";

const APP = [AGENT_NODE, fileURLToPath(new URL("orders-app.cjs", import.meta.url))];

test(
  `a wrapper restarts on the state file of ${PREVIOUS_RELEASE.version}, and the other way round`,
  { tags: ["previous-release", "nightly"] },
  async () => {
    const previous = await buildPreviousRelease();
    await using cluster = await startCluster("s1");
    const agent = cluster.agent("s1");
    const { address } = agent;
    const settings = createDirectory();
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
      await eventually(
        "the instance is healthy",
        () => agent.request("/v1/health/service/orders?passing&consistent"),
        ({ status, body }) => status === 200 && body.includes("orders"),
      );
      writeFileSync(join(settings, "mode"), mode);
      // A wrapper that is stopped before its trial has ended goes back to its earlier settings.
      const sync = ["kv", "sync", `-http-addr=${address}:8500`, "-yes", "-wait"];
      expect(await runOrThrow([ROLLCALL, ...sync, settings, "orders/"])).toContain("1 of 1");
      await waitForMode(mode);
    };

    await agent.request("/v1/kv/orders/mode", { method: "PUT", body: "v0" });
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
