/** Tests service discovery in a datacenter with a Consul server. The quick test suite contains only this interop test. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { eventually, http, Program, ROLLCALL, run } from "../harness/testkit.ts";

const CONSUL = "127.0.36.1";
const OURS = "127.0.36.2";
const dataDir = mkdtempSync(join(tmpdir(), "rollcall-smoke-"));
afterAll(() => rmSync(dataDir, { recursive: true }));

test("registers a service through a Rollcall client of a Consul server, and finds it through both", async () => {
  await using _server = new Program([
    "consul",
    "agent",
    "-dev",
    "-node=server",
    `-bind=${CONSUL}`,
    `-client=${CONSUL}`,
  ]);
  await using _client = new Program([
    ROLLCALL,
    "agent",
    "-node=client",
    `-bind=${OURS}`,
    `-client=${OURS}`,
    `-retry-join=${CONSUL}`,
    "-retry-interval=1s",
    `-data-dir=${dataDir}`,
  ]);
  const body = JSON.stringify({ Name: "web", Port: 8080 });
  await eventually(
    "the service is registered",
    () => http(OURS, "/v1/agent/service/register", { method: "PUT", body }),
    ({ status }) => status === 200,
  );
  for (const agent of [CONSUL, OURS]) {
    await eventually(
      `${agent} returns the service`,
      () => http(agent, "/v1/health/service/web?passing"),
      ({ body: found }) => found.includes('"client"'),
    );
    const { stdout } = await run(["consul", "catalog", "services", `-http-addr=${agent}:8500`]);
    expect(stdout).toBe("consul\nweb\n");
  }
});
