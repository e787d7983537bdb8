import { expect, test } from "vitest";
import { Store } from "../../../server/state/index.ts";
import { runScripted } from "../../testkit.ts";
import { ROWS } from "../differences/table.ts";
import { ok, record, SNAPSHOT, snapshotWith } from "../testkit.ts";
import { DOCUMENTED } from "./documented.ts";
import { toQuestion } from "./questions.ts";

const SELF = ok({
  Config: { Datacenter: "dc1", NodeName: "s1", Version: "1.21.3" },
  DebugConfig: {},
});
const scope = { state: new Store().view(), domains: ["consul"] };

test("each documented difference is a row of the table", () => {
  expect(ROWS.map(([id]) => id)).toEqual(expect.arrayContaining(Object.keys(DOCUMENTED)));
});

test.each([
  ["/v1/kv/a/b", "GET /v1/kv/:name"],
  ["/v1/kv/../agent/connect/ca/leaf/web", undefined],
  ["/v1/agent/connect/ca/leaf/web", undefined],
  ["/v1/query/unknown/execute", undefined],
  ["/v1/query/remote/execute/.", undefined],
  ["/v1/snapshot", undefined],
  ["v1.web.service.consul", "DNS A service"],
  ["web.service.dc2.consul", undefined],
  ["web.service.example.com", undefined],
])("sends %s as %s", (text, route) => {
  const question = text.startsWith("/")
    ? toQuestion({ kind: "http", path: text, query: [] }, scope)
    : toQuestion({ kind: "dns", name: text, type: "A" }, scope);
  expect(question?.route).toBe(route);
});

/** Runs the command against an agent that sends this snapshot, and then these responses. */
const compare = (snapshot: Buffer, config = "", ...responses: readonly (typeof SELF)[]) =>
  runScripted({
    // At this rate, the pause between requests is too short to register on the simulated clock.
    args: ["migrate", "compare", `-rate=${Number.MAX_SAFE_INTEGER}`, "/consul.hcl"],
    files: { "/consul.hcl": config },
    responses: [SELF, { status: 200, body: snapshot.toString("latin1") }, ...responses],
  });

test("refuses an unknown record until the configuration skips its type", async () => {
  const snapshot = await snapshotWith(record(50, { Name: "gate" }));

  const refused = await compare(snapshot);
  const skipped = await compare(snapshot, "skip_record_types = [50]", { status: 429, body: "" });

  expect([refused.exitCode, refused.stdout]).toEqual([1, ""]);
  expect(refused.stderr).toMatch(/unknown type 50\. .* skip_record_types = \[50\]/);
  expect(skipped.requests.at(-1)?.request).toBe("GET /v1/catalog/nodes");
});

test.each([
  [429, "rate limit exceeded", "Try again with a lower -rate"],
  [500, "No cluster leader", "can't reach a leader"],
])("stops without a report if Consul answers %d %s", async (status, body, message) => {
  const { exitCode, stdout, stderr, requests } = await compare(SNAPSHOT, "", { status, body });

  expect([exitCode, stdout, requests.length]).toEqual([1, "", 3]);
  expect(stderr).toContain(message);
});
