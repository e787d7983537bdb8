import { expect, onTestFinished, test } from "vitest";
import type { ApiRequest } from "../../api/index.ts";
import { startTestAgent } from "../../agent/testkit.ts";
import { refused } from "../../errors/index.ts";
import { revisionOf, RUN_META } from "../../status/index.ts";
import type { ApiClient } from "../api/api-client.ts";
import type { CliHost } from "../base/command.ts";
import { runCli } from "../run-cli.ts";
import { createTestHost, runScripted, startCommandFixture } from "../testkit.ts";
import { readHealth } from "./read-health.ts";
// Loading takes real time, so it must precede the simulated clock.
import "./health.ts";

const TERMINAL = { terminalSize: () => ({ columns: 80, rows: 5 }) };

/** Starts an agent with two instances of `web`, of which the second fails. */
async function startShop(hcl = "") {
  const agent = await startTestAgent(hcl);
  const { platform } = agent;
  const { clock } = platform;
  onTestFinished(() => clock.until(agent.stop()));
  const put = (path: string, body: object) =>
    clock.until(agent.put(`/v1/${path}?token=root`, body));
  const register = (ID: string, check: object, service: object = {}) =>
    put("catalog/register", {
      Node: "app",
      Address: "10.0.0.1",
      Service: { ID, Service: "web", Port: 80, ...service },
      Check: { CheckID: ID, Name: "ready", ServiceID: ID, ...check },
    });
  await register("web-1", { Status: "passing" });
  await register("web-2", { Status: "critical", Output: "disk\u001b[2J full\nsecond line" });

  function start(line: string, overrides: Partial<CliHost> = {}) {
    let interrupt = (): void => {};
    const onSignal: CliHost["onSignal"] = (_name, fire) => {
      interrupt = fire;
      return { [Symbol.dispose]: () => {} };
    };
    const { host, output } = createTestHost(platform, { onSignal, ...overrides });
    const running = runCli(line.split(" "), host);
    return async () => {
      interrupt();
      return { exitCode: await clock.until(running), ...output };
    };
  }
  const run = (line: string, overrides?: Partial<CliHost>) => start(line, overrides)();
  return { platform, clock, put, register, start, run };
}

const runMeta = (prefix: string, version: string, more: object = {}) => ({
  Meta: { [RUN_META.prefixes]: prefix, [RUN_META.version]: version, ...more },
});

test("shows the rollout, and each instance's version of the settings", async () => {
  const { put, register, run } = await startShop();
  await put("kv/app/a", {});
  const ModifyIndex = Number(
    /ModifyIndex +(\d+)/.exec((await run("kv get -detailed app/a")).stdout)?.[1],
  );
  const revision = revisionOf([{ prefix: "app/", entries: [{ Key: "app/a", ModifyIndex }] }]);
  const version = "0123456789ab";
  const applied = { [RUN_META.result]: `${revision} applied ignored by -env: app/a` };
  await register("web-1", { Status: "passing" }, runMeta("all//app/", version, applied));
  await register("web-2", { Status: "passing" }, runMeta("all//app/", "old"));
  await register("web-3", { Status: "passing" }, runMeta("../agent/", ""));

  expect((await run("health web")).stdout).toBe(`\
Instance  Status   Node  Address      Settings      Reason
web-1     passing  app   10.0.0.1:80  ${version}
web-2     passing  app   10.0.0.1:80  old
web-3     passing  app   10.0.0.1:80  -

Settings all/, app/: applied by 1 of 2, waiting for web-2 on app
  ignored by -env: app/a
`);
});

test("shows only a rollout's problem to a caller that can't read the keys", async () => {
  const { put, register, run } = await startShop(
    'acl { enabled = true, default_policy = "allow", tokens { master = "root" } }',
  );
  await put("kv/app/a", {});
  await put("acl/policy", { Name: "p", Rules: 'key_prefix "" { policy = "deny" }' });
  await put("acl/token/00000000-0000-0000-0000-000000000002", { Policies: [{ Name: "p" }] });

  await register("web-1", { Status: "passing" }, runMeta("app/", "old"));
  expect((await run("health web")).stdout).toContain("unknown: the token needs key:read on app/");

  await register(
    "web-1",
    { Status: "passing" },
    runMeta("app/", "old", { [RUN_META.problem]: "rejected by\u001b x" }),
  );
  expect((await run("health web")).stdout).toContain("Settings app/: rejected by\\u001b x\n");
});

test("lists services and instances, worst first, without control characters", async () => {
  const { run } = await startShop();
  expect(await run("health")).toEqual({
    exitCode: 0,
    stderr: "",
    stdout: `Service  Status    Passing  Reason
web      critical  1 of 2   ready: disk\\u001b[2J full
consul   passing   1 of 1
`,
  });
  expect((await run("health web")).stdout).toBe(`Instance  Status    Node  Address      Reason
web-2     critical  app   10.0.0.1:80  ready: disk\\u001b[2J full
web-1     passing   app   10.0.0.1:80
`);
  expect(await run("health wbe")).toMatchObject({
    exitCode: 1,
    stdout: "",
    stderr: expect.stringContaining('No instance of "wbe" is visible.'),
  });
});

test("names a failing sidecar and the reason of maintenance", async () => {
  const { run, register } = await startShop();
  const Proxy = { DestinationServiceName: "web", DestinationServiceID: "web-1" };
  const proxy = { Service: "web-proxy", Kind: "connect-proxy", Proxy };
  await register("proxy", { Status: "warning", Output: "slow" }, proxy);
  await register("web-2", { CheckID: "_service_maintenance:web-2", Notes: "new disk" });

  const common = { Node: "app", Address: "10.0.0.1:80" };
  expect(JSON.parse((await run("health -format=json web")).stdout)).toEqual({
    Service: "web",
    FilteredByACLs: false,
    Instances: [
      { ID: "web-1", Status: "warning", Reason: "Sidecar: ready: slow", ...common },
      { ID: "web-2", Status: "maintenance", Reason: "new disk", ...common },
    ],
  });
});

test("says when the token hides entries", async () => {
  const { run, put } = await startShop(
    'acl { enabled = true default_policy = "deny" tokens { master = "root" } }',
  );
  const SecretID = "5e551011-0000-4000-8000-000000000001";
  const Rules = 'service "web" { policy = "read" } node_prefix "" { policy = "read" }';
  await put("acl/policy", { Name: "web", Rules });
  await put("acl/token", { SecretID, Policies: [{ Name: "web" }] });

  expect((await run(`health -token=${SecretID}`)).stdout).toMatch(
    /^Service.*\nweb .*\n\nSome entries are hidden/,
  );
  expect((await run(`health -token=${SecretID} web`)).stdout).toContain("web-2");
  const stderr: unknown = expect.stringContaining("needs service:read and node:read");
  expect(await run("health")).toMatchObject({ exitCode: 1, stdout: "", stderr });
  expect(await run("health web")).toMatchObject({ exitCode: 1, stdout: "", stderr });
});

test.each([
  ["NO_COLOR", "1"],
  ["TERM", "dumb"],
])("has colors in a terminal, but not with %s=%s", async (name, value) => {
  const { run, platform } = await startShop();
  expect((await run("health", TERMINAL)).stdout).toContain("\u001b[32mpassing\u001b[0m   1 of 1");
  platform.host.setEnv(name, value);
  expect(await run("health", TERMINAL)).toEqual(await run("health"));
});

test("-watch prints each change once, and fits the table into a terminal", async () => {
  const { start, register, clock } = await startShop();
  const stopJson = start("health -watch -format=json", TERMINAL);
  const stopTable = start("health -watch web", TERMINAL);
  await clock.run(14_000);
  await register("web-2", { Status: "passing" });
  await clock.run(1500);

  expect(await stopJson()).toEqual({
    exitCode: 0,
    stderr: "",
    stdout: expect.stringMatching(/^\{.*"critical".*\}\n\{.*"Passing":2.*\}\n$/),
  });
  expect((await stopTable()).stdout.split("\u001b[H\u001b[J")).toEqual([
    "",
    expect.stringMatching(/\nweb-2 .*critical.*\n… and 1 more\nWatching/),
    expect.stringMatching(/\nweb-1 .*passing.*\n… and 1 more\nWatching/),
  ]);
});

test.each([
  [refused("No cluster leader"), "Unexpected response code: 500 (No cluster leader)"],
  ["no response" as const, "No response within 20s"],
])("-watch reports an outage once, and continues after it: %s", async (fault, message) => {
  await using fixture = await startCommandFixture();
  const { clock } = fixture.platform;
  const command = fixture.run("health", "-watch", "-format=json", "web");
  await fixture.waitFor(() => command.stdout() !== "");
  const first = command.stdout();
  fixture.fault = () => fault;
  await clock.run(25_000);
  fixture.fault = undefined;
  await clock.run(25_000);
  command.signal("SIGINT");

  expect(await command.exitCode).toBe(0);
  expect(command.stderr()).toBe(`Error reading service health: ${message}. Trying again.\n`);
  expect(command.stdout()).toBe(first + first);
});

test.each([
  ["", "warning"],
  ["dc1", "warning"],
  ["dc2", "passing"],
])(
  "with an agent in dc1 that cannot update the catalog, %j has the status %s",
  async (datacenter, Status) => {
    const bodies: Readonly<Record<string, unknown>> = {
      "/v1/agent/members": [{ Name: "app", Tags: { dc: "dc1", sync_error: "token-denied" } }],
      "/v1/internal/ui/summary": { Services: [{ Name: "web", Passing: 1 }] },
      "/v1/internal/ui/services": [{ Name: "web", Nodes: ["app"] }],
      "/v1/health/service/web": [
        { Node: { Node: "app" }, Service: {}, Checks: [{ CheckID: "up" }] },
      ],
    };
    const headers = new Map([["content-type", "application/json"]]);
    const send = async ({ path }: ApiRequest) => {
      return { status: 200, headers, body: JSON.stringify(bodies[path] ?? []) };
    };
    const api = { send } as unknown as ApiClient;
    const request = { api, datacenter, blocking: {}, signal: new AbortController().signal };

    const all = await readHealth({ ...request, service: undefined });
    const one = await readHealth({ ...request, service: "web" });
    expect([all.report, one.report]).toMatchObject([
      { Services: [{ Status }] },
      { Instances: [{ Status }] },
    ]);
  },
);

test.each([
  ["health web -watch", "Flags must come first"],
  ["health a b", "Too many arguments"],
  ["health -format=yaml", "-format must be pretty or json"],
  ["health -watch", "Point -http-addr at a Rollcall agent"],
])("%s fails with: %s", async (line, message) => {
  const result = await runScripted({
    args: line.split(" "),
    responses: [{ status: 404, body: "" }],
  });
  expect(result).toMatchObject({ exitCode: 1, stderr: expect.stringContaining(message) });
});

test("reports a query that hangs as unknown, and still prints the rest", async () => {
  await using fixture = await startCommandFixture();
  fixture.fault = (method) => (method === "PreparedQuery.Execute" ? "no response" : undefined);
  const command = fixture.run("health", "consul");

  await fixture.waitFor(() =>
    fixture.calls.some(({ method }) => method === "PreparedQuery.Execute"),
  );
  expect(await fixture.platform.clock.until(command.exitCode)).toBe(0);
  expect(command.stdout()).toMatch(/^Instance .*Unknown: no response within 5s\n$/s);
});

test("still prints the instances if the queries cannot be listed", async () => {
  await using fixture = await startCommandFixture();
  fixture.fault = (method) => (method === "PreparedQuery.List" ? "no response" : undefined);
  const command = fixture.run("health", "consul");

  await fixture.waitFor(() => fixture.calls.some(({ method }) => method === "PreparedQuery.List"));
  expect(await fixture.platform.clock.until(command.exitCode)).toBe(0);
  expect(command.stdout()).toMatch(/^Instance .*Unknown: no response within 5s\n$/s);
});

test("reports the error of the summary without waiting for further requests", async () => {
  const { stderr, requests } = await runScripted({
    args: ["health"],
    responses: [{ status: 500, body: "No cluster leader" }],
  });
  expect(stderr).toContain("500 (No cluster leader)");
  expect(requests).toHaveLength(1);
});
