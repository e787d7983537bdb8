import { expect, test } from "vitest";
import { simPlatform } from "../platform/sim/index.ts";
import { startTestAgent } from "./testkit.ts";

const ROOT = "11111111-2222-4333-8444-555555555555";
const SECRET = "5e551011-0000-4000-8000-000000000002";
const HCL = `
  acl { enabled = true default_policy = "deny" tokens { initial_management = "${ROOT}" } }
  audit { enabled = true sink "all" { type = "file" path = "/audit/audit.json" rotate_bytes = 1 } }`;

interface Event {
  readonly payload: {
    readonly auth: { readonly accessor_id: string };
    readonly request: { readonly operation: string; readonly endpoint: string };
    readonly response: { readonly status: string };
    readonly decision: string;
    readonly missing_permission?: string;
  };
}

test("audit.enabled: writes and denied requests go to the files of audit.sink, without secrets", async () => {
  const platform = simPlatform({ seed: "audit", hostname: "n1" });
  await using agent = await startTestAgent(HCL, { platform });
  const send = async (method: string, path: string, token: string, body?: unknown) => {
    const headers = { "X-Consul-Token": token, "User-Agent": "test" };
    const text = body === undefined ? {} : { body: JSON.stringify(body) };
    return (await agent.send({ method, path, headers, ...text })).status;
  };
  const token = { SecretID: SECRET, AccessorID: "5e551011-0000-4000-8000-000000000001" };
  await send("PUT", "/v1/acl/token", ROOT, token);
  await send("PUT", `/v1/kv/a?token=${ROOT}`, "", "value");
  await send("GET", "/v1/kv/a", ROOT);
  await send("GET", "/v1/kv/a", SECRET);
  await send("PUT", "/v1/txn", SECRET, [{ KV: { Verb: "set", Key: "b", Value: "" } }]);
  await send("DELETE", "/v1/kv/a", "unknown");
  await send("GET", `/v1/acl/info/${SECRET}`, SECRET);
  await send("PUT", `/v1/acl/destroy/${SECRET}`, ROOT);

  await platform.clock.settle();
  const names = ((await platform.disk.list("/audit")) ?? []).map(({ name }) => name);
  const files = await Promise.all(names.map((name) => platform.disk.read(`/audit/${name}`)));
  const lines = files.map((bytes) => new TextDecoder().decode(bytes));
  const events = lines.map((line) => (JSON.parse(line) as Event).payload);
  const shown = events.map(({ auth, request, response, decision, missing_permission = "" }) =>
    [
      auth.accessor_id === token.AccessorID ? "own" : auth.accessor_id === "" ? "none" : "root",
      request.operation,
      request.endpoint,
      response.status,
      decision,
      missing_permission,
    ]
      .join(" ")
      .trim(),
  );
  expect(shown).toEqual([
    "root PUT /v1/acl/token 200 allowed",
    "root PUT /v1/kv/a 200 allowed",
    'own GET /v1/kv/a 403 denied key:read on "a"',
    'own PUT /v1/txn 409 denied key:write on "b"',
    "none DELETE /v1/kv/a 403 denied",
    "root PUT /v1/acl/destroy/<hidden> 410 allowed",
  ]);
  for (const secret of [ROOT, SECRET, "value"]) expect(lines.join("")).not.toContain(secret);
  expect(events[0]?.request).toMatchObject({ user_agent: "test", host: "test" });
});

test("rotate_duration and rotate_max_files rotate the files of a sink, and delete old ones", async () => {
  const sink = 'path = "/audit/audit.json" rotate_duration = "1m" rotate_max_files = 1';
  await using agent = await startTestAgent(`audit { enabled = true sink "all" { ${sink} } }`);
  for (let i = 0; i < 4; i++) {
    await agent.put("/v1/kv/a", "1");
    await agent.platform.clock.run(61_000);
  }
  expect(await agent.platform.disk.list("/audit")).toHaveLength(2);
});
