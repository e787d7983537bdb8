import { expect, test } from "vitest";
import { runScripted } from "../testkit.ts";

const ok = (body: unknown) => ({ status: 200, body: JSON.stringify(body) });
const SELF = ok({ Config: { PrimaryDatacenter: "main" } });
const STORED = { Kind: "service-defaults", Name: "web", Protocol: "http", ModifyIndex: 7 };
const run = (...responses: readonly { status: number; body: string }[]) =>
  runScripted({ args: ["services", "fail-open", "web"], responses });

test("writes with the index of the primary datacenter, and keeps another client's change", async () => {
  const changed = { ...STORED, Protocol: "grpc", ModifyIndex: 8 };
  const { requests, exitCode } = await run(
    SELF,
    ok(STORED),
    ok(false),
    ok(changed),
    ok(true),
    ok([]),
  );
  expect(requests.slice(1, 5).map(({ request }) => request)).toEqual([
    "GET /v1/config/service-defaults/web?dc=main",
    "PUT /v1/config?cas=7&dc=main",
    "GET /v1/config/service-defaults/web?dc=main",
    "PUT /v1/config?cas=8&dc=main",
  ]);
  expect([exitCode, requests[4]?.body]).toEqual([0, expect.stringContaining("grpc")]);
});

test.each([
  [{ Instances: [{}], FailOpen: true }, "now returns the failing ones"],
  [{ Instances: [{}] }, "no effect while an instance is healthy"],
  [{ Instances: [] }, "check the name"],
  [[], "This agent runs Consul"],
])("tells the effect from %j", async (explained, text) => {
  const { stdout } = await run(SELF, { status: 404, body: "" }, ok(true), ok(explained));
  expect(stdout).toContain(text);
});
