import { expect, test } from "vitest";
import { simPlatform } from "../platform/sim/index.ts";
import { judgeReplication } from "./link-topics.ts";
import { FactReader, type FactRequest } from "./read-facts.ts";

/** A federation in which `dc2` never responds. */
function createReader() {
  const { clock } = simPlatform({ seed: 1 });
  const responses: Record<string, unknown> = {
    "/v1/status/leader": "10.0.0.1:8300",
    "/v1/agent/members": [],
    "/v1/catalog/datacenters": ["dc1", "dc2"],
    "/v1/internal/ui/summary": { Services: [] },
  };
  const hanging: AbortSignal[] = [];
  const get = async ({ path, query, signal }: FactRequest) => {
    if (query.some(([, value]) => value === "dc2")) {
      await new Promise(() => void hanging.push(signal));
    }
    return { status: 200, body: JSON.stringify(responses[path] ?? {}), headers: new Map() };
  };
  const reader = new FactReader({ get, clock, isAnonymous: false });
  return { clock, responses, hanging, read: () => reader.read({ timeoutMs: 5000 }) };
}

test("the early facts do not wait for a datacenter, and have its last result", async () => {
  const { clock, hanging, read } = createReader();
  const startedAt = clock.now();
  const first = read();
  expect((await first.early).datacenters.error).toContain("not responded yet");

  const { datacenters } = await clock.until(first.complete);
  expect(clock.now() - startedAt).toBe(2000);
  expect(datacenters.value?.[1]?.leader.error).toBe("No response within 2 s");
  expect(hanging.map(({ aborted }) => aborted)).toEqual([true]);
  expect((await read().early).datacenters).toBe(datacenters);
});

test("returns the same catalog until it changes", async () => {
  const { responses, read } = createReader();
  const readCatalog = async () => (await read().early).catalog.value;
  const first = await readCatalog();
  expect(await readCatalog()).toBe(first);

  responses["/v1/internal/ui/summary"] = { Services: [{ Name: "shop" }] };
  expect((await readCatalog())?.Services).toEqual([{ Name: "shop" }]);
});

test.for([
  [
    "1.8.7",
    [expect.stringMatching(/^dc2 has servers that cannot replicate intentions.* Consul 1.16: b$/)],
  ],
  ["1.9.0", []],
  ["1.16.4", []],
] as const)("judges the replication into a datacenter of Consul %s", async ([version, texts]) => {
  const { clock } = simPlatform({ seed: 1 });
  const responses: Record<string, unknown> = {
    "/v1/status/leader": "10.0.0.1:8300",
    "/v1/agent/members": [],
    "/v1/catalog/datacenters": ["dc1", "dc2"],
    "/v1/operator/replication": [],
    "/v1/catalog/service/consul": [{ Node: "b", ServiceMeta: { version } }],
  };
  const get = async ({ path, query }: FactRequest) => {
    const isConsul = query.some(([, value]) => value === "dc2");
    const status = isConsul && path === "/v1/operator/replication" ? 404 : 200;
    return { status, body: JSON.stringify(responses[path] ?? {}), headers: new Map() };
  };
  const reader = new FactReader({ get, clock, isAnonymous: false });
  const facts = await clock.until(reader.read({ timeoutMs: 5000 }).complete);
  const findings = judgeReplication(facts);
  expect(findings?.Problems.map(({ Text }) => Text)).toEqual(texts);

  // A notification about the old servers ends once they are upgraded.
  if (texts.length > 0) return;
  const outcome = findings?.outcomeOf?.("dc2", "replication:old-servers/dc2");
  expect(JSON.stringify(outcome)).toContain("dc2 no longer has servers that are too old");
});
