/** The tokens that an agent sends to servers with ACLs enabled. */
import * as dnsPacket from "dns-packet";
import { expect, test } from "vitest";
import { loadConfig, type TokenSlots } from "../../config/index.ts";
import { testConfig } from "../../config/testkit.ts";
import { RollcallError } from "../../errors/index.ts";
import { simPlatform, type SimPlatform } from "../../platform/sim/index.ts";
import { DEFAULT_QUERY } from "../../rpc/index.ts";
import { withToken } from "../calls/delegate-decorators.ts";
import { localAgentUnderTest, readText, service, startTestAgent, writeFile } from "../testkit.ts";

const API = { origin: "api", replaceExistingChecks: false } as const;

test.each<[keys: string, hcl: string, tokens: Partial<TokenSlots>]>([
  ["no keys", "", {}],
  [
    "acl.tokens.default",
    'acl { tokens { default = "d" } }',
    { default: "d", agent: "d", replication: "d", configFileServiceRegistration: "d", dns: "d" },
  ],
  [
    "acl.tokens.agent and acl.tokens.replication",
    'acl { tokens { agent = "a" replication = "c" } }',
    { agent: "a", replication: "c" },
  ],
  [
    "older names of them",
    'acl_token = "d" acl_agent_token = "a" acl_agent_master_token = "r" acl_replication_token = "c"',
    {
      default: "d",
      agent: "a",
      agentRecovery: "r",
      replication: "c",
      configFileServiceRegistration: "d",
      dns: "d",
    },
  ],
  [
    "acl.tokens.agent_master, acl.tokens.config_file_service_registration and acl.tokens.dns",
    'acl { tokens { agent_master = "r" config_file_service_registration = "f" dns = "n" } }',
    { agentRecovery: "r", configFileServiceRegistration: "f", dns: "n" },
  ],
  ["acl.tokens.agent_recovery", 'acl { tokens { agent_recovery = "r" } }', { agentRecovery: "r" }],
])("%s: '%s' sets the tokens in use", async (_, hcl, tokens) => {
  const platform = simPlatform({ seed: 1 });
  const { config } = await loadConfig({ argv: ["-dev", `-hcl=${hcl}`], platform });
  expect(config.tokens).toEqual({ ...testConfig.tokens, ...tokens });
});

test.each([
  ["acl.tokens.initial_management", 'tokens { initial_management = "root" }', ""],
  ["acl.tokens.master", 'tokens { master = "root" }', ""],
  ["acl_master_token", "", 'acl_master_token = "root"'],
])("%s sets the first management token", async (_, acl, others) => {
  await using agent = await startAclAgent({ acl, others });
  expect(await agent.call("GET", "/v1/agent/self", "root")).toMatchObject({ status: 200 });
});

/** A server that authorizes requests. `root` has all permissions. */
async function startAclAgent({
  platform = simPlatform({ seed: "tokens", hostname: "n1" }),
  acl = 'tokens { initial_management = "root" }',
  others = "",
  defaultPolicy = 'default_policy = "deny"',
  argv = [],
}: {
  readonly platform?: SimPlatform;
  readonly acl?: string;
  readonly others?: string;
  readonly defaultPolicy?: string;
  readonly argv?: readonly string[];
} = {}) {
  const hcl = `acl { enabled = true ${defaultPolicy} ${acl} } ${others}`;
  const agent = await startTestAgent(hcl, {
    platform,
    argv: ["-server", "-bootstrap", "-data-dir=/data", "-bind=127.0.0.1", ...argv],
  });
  const call = (method: string, path: string, token = "", body?: object) =>
    agent.call(`${method} ${path}`, body, token);
  while ((await call("GET", "/v1/status/leader")).body === '""') await platform.clock.run(100);
  /** Creates a token with these rules. */
  const create = async (SecretID: string, Rules: string): Promise<string> => {
    const Name = SecretID.slice(0, 8);
    const policy = await call("PUT", "/v1/acl/policy", "root", { Name, Rules });
    const token = { SecretID, Policies: [{ Name }] };
    const created = await call("PUT", "/v1/acl/token", "root", token);
    expect([policy.status, created.status]).toEqual([200, 200]);
    return (JSON.parse(created.body) as { readonly AccessorID: string }).AccessorID;
  };
  const setToken = async (slot: string, Token: string): Promise<void> => {
    const { status } = await call("PUT", `/v1/agent/token/${slot}`, "root", { Token });
    expect(status).toBe(200);
  };
  return {
    platform,
    lines: agent.lines,
    call,
    create,
    setToken,
    [Symbol.asyncDispose]: () => agent.stop(),
  };
}
const READER = "11111111-0000-4000-8000-000000000001";
const WRITER = "22222222-0000-4000-8000-000000000001";

test("concurrent requests replace all their tokens", async () => {
  const acl = 'enable_token_persistence = true tokens { initial_management = "root" }';
  await using agent = await startAclAgent({ acl });
  const slots = ["default", "agent", "replication", "dns", "config_file_service_registration"];
  await Promise.all(slots.map((slot) => agent.setToken(slot, `${slot}-2`)));
  const file = await agent.platform.disk.read("/data/acl-tokens.json");
  const stored = JSON.parse(new TextDecoder().decode(file)) as Readonly<Record<string, string>>;
  expect(stored).toEqual(Object.fromEntries(slots.map((slot) => [slot, `${slot}-2`])));
});

test("/v1/agent/token replaces a token until the next reload", async () => {
  await using agent = await startAclAgent();
  await agent.create(READER, 'key_prefix "" { policy = "read" }');
  const read = async (): Promise<number> => (await agent.call("GET", "/v1/kv/a")).status;
  expect(await read()).toBe(403);
  await agent.setToken("default", READER);
  expect(await read()).toBe(404);
  await agent.call("PUT", "/v1/agent/reload", "root");
  expect(await read()).toBe(403);
  expect(await agent.call("PUT", "/v1/agent/token/x", "root", { Token: "" })).toMatchObject({
    status: 404,
    body: 'Token "x" is unknown',
  });
});

test("a reload of acl.default_policy applies to the next request without a token", async () => {
  const platform = simPlatform({ seed: "tokens", hostname: "n1" });
  const configure = (policy: string): Promise<void> =>
    platform.disk.replace("/etc/a.hcl", Buffer.from(`acl { default_policy = "${policy}" }`));
  await platform.disk.makeDirectory("/etc");
  await configure("allow");
  const argv = ["-config-file=/etc/a.hcl"];
  await using agent = await startAclAgent({ platform, defaultPolicy: "", argv });
  await agent.create(READER, 'key_prefix "" { policy = "read" }');
  const read = async (token?: string): Promise<number> =>
    (await agent.call("GET", "/v1/kv/a", token)).status;
  const statuses: number[][] = [];
  for (const policy of ["deny", "allow", "deny"]) {
    statuses.push([await read(), await read(READER)]);
    await configure(policy);
    await agent.call("PUT", "/v1/agent/reload", "root");
  }
  statuses.push([await read(), await read(READER)]);
  expect(statuses).toEqual([
    [404, 404],
    [403, 404],
    [404, 404],
    [403, 404],
  ]);
});

test("with acl.enable_token_persistence, the tokens of the API survive reloads and restarts", async () => {
  const platform = simPlatform({ seed: "tokens", hostname: "n1" });
  const acl = `enable_token_persistence = true tokens { initial_management = "root" default = "${WRITER}" }`;
  {
    await using agent = await startAclAgent({ platform, acl });
    await agent.create(READER, 'key_prefix "" { policy = "read" }');
    await agent.setToken("default", READER);
    await agent.setToken("agent_recovery", "recovery");
    await agent.setToken("dns", "x");
    await agent.setToken("dns", "");
    await agent.call("PUT", "/v1/agent/reload", "root");
    expect((await agent.call("GET", "/v1/kv/a")).status).toBe(404);
  }
  const file = await platform.disk.read("/data/acl-tokens.json");
  expect(JSON.parse(new TextDecoder().decode(file))).toEqual({
    default: READER,
    agent_master: "recovery",
  });
  await using agent = await startAclAgent({ platform, acl });
  expect((await agent.call("GET", "/v1/kv/a")).status).toBe(404);
  expect(agent.lines.join("\n")).toContain(
    '"default" token present in both the configuration and persisted token store, using the persisted token',
  );
  expect((await agent.call("GET", "/v1/agent/self", "recovery")).status).toBe(200);
});

test("an unreadable token file is reported, and the configuration counts", async () => {
  const platform = simPlatform({ seed: "tokens", hostname: "n1" });
  await platform.disk.makeDirectory("/data");
  await platform.disk.replace("/data/acl-tokens.json", new TextEncoder().encode("{"));
  const acl = 'enable_token_persistence = true tokens { initial_management = "root" }';
  await using agent = await startAclAgent({ platform, acl });
  expect(agent.lines.join("\n")).toContain(
    "unable to load persisted tokens: file=/data/acl-tokens.json",
  );
});

test.each(["", "\0\0", "null"])(
  "a new token replaces a token file that contains %j",
  async (text) => {
    const platform = simPlatform({ seed: "tokens", hostname: "n1" });
    await writeFile(platform, "/data/acl-tokens.json", text);
    const acl = 'enable_token_persistence = true tokens { initial_management = "root" }';
    await using agent = await startAclAgent({ platform, acl });
    await agent.setToken("dns", "x");
    expect(JSON.parse(await readText(platform, "/data/acl-tokens.json"))).toEqual({ dns: "x" });
  },
);

test("maintenance mode is written to the catalog with the token of its request", async () => {
  await using agent = await startAclAgent();
  await agent.call("PUT", "/v1/agent/maintenance?enable=true", "root");
  const { body } = await agent.call("GET", "/v1/health/node/n1", "root");
  expect(JSON.parse(body)).toContainEqual(
    expect.objectContaining({ CheckID: "_node_maintenance", Status: "critical" }),
  );
});

test("the recovery token allows changes of this agent only", async () => {
  await using agent = await startAclAgent();
  await agent.setToken("agent_master", "recovery");
  const statuses = async (...requests: readonly string[]): Promise<number[]> => {
    const found: number[] = [];
    for (const request of requests) {
      const [method = "", path = ""] = request.split(" ");
      found.push((await agent.call(method, path, "recovery")).status);
    }
    return found;
  };
  const allowed = ["GET /v1/agent/self", "GET /v1/agent/members", "PUT /v1/agent/reload"];
  const refused = ["GET /v1/agent/host", "PUT /v1/agent/maintenance?enable=true", "GET /v1/kv/a"];
  expect(await statuses(...refused, ...allowed)).toEqual([403, 403, 403, 200, 200, 200]);
});

test("DNS uses the dns token, then the default token", async () => {
  await using agent = await startAclAgent();
  await agent.create(
    READER,
    'service_prefix "" { policy = "read" } node_prefix "" { policy = "read" }',
  );
  const resolve = async (): Promise<string> => {
    const question = { type: "A", class: "IN", name: "consul.service.consul" } as const;
    const query = dnsPacket.encode({
      type: "query",
      id: 1,
      flags: 0,
      additionals: [],
      questions: [question],
    });
    const { signal } = new AbortController();
    const { network, clock } = agent.platform;
    const remote = { host: "127.0.0.1", port: 8600 };
    const response = await clock.until(network.exchangeDatagram(remote, query, { signal }));
    const code = (Buffer.from(response)[3] ?? 0) & 15;
    return RESPONSE_CODES[code] ?? "";
  };
  expect(await resolve()).toBe("NXDOMAIN");
  await agent.setToken("default", READER);
  expect(await resolve()).toBe("found");
  await agent.setToken("dns", "unknown");
  expect(await resolve()).toBe("SERVFAIL");
  await agent.setToken("dns", READER);
  await agent.setToken("default", "");
  expect(await resolve()).toBe("found");
});
const RESPONSE_CODES: Readonly<Record<number, string>> = {
  0: "found",
  2: "SERVFAIL",
  3: "NXDOMAIN",
};

test("logs what ACLs block, with the accessor but without secrets", async () => {
  await using agent = await startAclAgent({
    others: 'log_level = "TRACE" service { name = "configured" }',
  });
  const accessor = await agent.create(READER, 'node_prefix "" { policy = "read" }');
  await agent.setToken("default", READER);
  await agent.call("GET", `/v1/kv/a?token=${READER}`, READER);
  await agent.platform.clock.run(180_000);
  const log = agent.lines.join("\n");
  const blocked = `blocked by ACLs: service=configured accessorID=${accessor}`;
  expect(log).toContain(`Service registration ${blocked}`);
  expect(log).toContain(`Coordinate update blocked by ACLs: accessorID=${accessor}`);
  expect(log).not.toContain(READER);

  await agent.create(WRITER, 'service "configured" { policy = "write" }');
  await agent.setToken("config_file_service_registration", WRITER);
  await agent.platform.clock.run(180_000);
  const { body } = await agent.call("GET", "/v1/catalog/services", "root");
  expect(JSON.parse(body)).toHaveProperty("configured");
});

test("adds the agent's token to calls without one", async () => {
  const tokensSent: unknown[] = [];
  const target = {
    call: async (_: string, args: object) =>
      void tokensSent.push("Token" in args ? args.Token : "none"),
  };
  let agentToken = "";
  const delegate = withToken(target, () => agentToken);
  const callAll = async (): Promise<void> => {
    await delegate.call("Catalog.ListNodes", { ...DEFAULT_QUERY, NodeMetaFilters: {} });
    await delegate.call("Catalog.ListNodes", { ...DEFAULT_QUERY, NodeMetaFilters: {}, Token: "t" });
    await delegate.call("Session.Renew", { Datacenter: "", SessionID: "s" });
  };
  await callAll();
  agentToken = "agent's";
  await callAll();
  expect(tokensSent).toEqual(["", "t", "none", "agent's", "t", "agent's"]);
});

test("repeated calls with the same frozen arguments keep one copy with the agent's token", async () => {
  const sent: object[] = [];
  const target = { call: async (_: string, args: object) => void sent.push(args) };
  let agentToken = "first";
  const delegate = withToken(target, () => agentToken);
  const args = Object.freeze({ ...DEFAULT_QUERY, NodeMetaFilters: {} });
  await delegate.call("Catalog.ListNodes", args);
  await delegate.call("Catalog.ListNodes", args);
  agentToken = "second";
  await delegate.call("Catalog.ListNodes", args);
  expect(sent[1]).toBe(sent[0]);
  expect(sent).toMatchObject([{ Token: "first" }, { Token: "first" }, { Token: "second" }]);
  expect(Object.isFrozen(sent[2])).toBe(true);
});

test("registers services without a token with the default token", async () => {
  const agent = localAgentUnderTest({ defaultToken: "default" });
  await agent.antiEntropy.start();
  agent.tokens.length = 0;
  await agent.services.registerService(service({ Name: "web" }), API);
  await agent.services.registerService(service({ Name: "db", Token: "its own" }), API);
  await agent.services.deregisterService("web");
  expect(agent.tokens).toEqual(["default", "its own", "default"]);
  agent.close();
});

test.each([
  ["X-Consul-Token", "", { "X-Consul-Token": "caller's" }, "caller's"],
  ["?token=", "?token=caller", {}, "caller"],
  ["in the body only", "", {}, "body's"],
])("stores a registration with the token of its request: %s", async (_, search, headers, token) => {
  const platform = simPlatform({ seed: 1, hostname: "n1" });
  await using running = await startTestAgent("", {
    platform,
    argv: ["-data-dir=/data", "-bind=127.0.0.1"],
  });
  const register = async (path: string, body: object): Promise<void> => {
    const text = JSON.stringify({ ...body, Token: "body's" });
    const request = { method: "PUT", path: `${path}${search}`, headers, body: text };
    expect(await platform.clock.until(running.send(request))).toMatchObject({ status: 200 });
  };
  await register("/v1/agent/service/register", { Name: "web", Check: { TTL: "1m" } });
  await register("/v1/agent/check/register", { Name: "mem", TTL: "1m" });
  const storedTokens: unknown[] = [];
  for (const directory of ["/data/services", "/data/checks"]) {
    for (const { name, kind } of (await platform.disk.list(directory)) ?? []) {
      if (kind !== "file") continue;
      const bytes = await platform.disk.read(`${directory}/${name}`);
      storedTokens.push(
        (JSON.parse(new TextDecoder().decode(bytes)) as { readonly Token: string }).Token,
      );
    }
  }
  expect(storedTokens).toEqual([token, token, token]);
});

test("uses the agent token only for the agent's own node", async () => {
  const agent = localAgentUnderTest();
  await agent.antiEntropy.start();
  expect(new Set(agent.tokens)).toEqual(new Set(["agent's"]));
  agent.tokens.length = 0;
  await agent.services.registerService(service({ Name: "web" }), API);
  await agent.services.deregisterService("web");
  expect(agent.tokens).toEqual(["", ""]);
  agent.close();
});

test("writes an identical registration again if ACLs refused the first one", async () => {
  const agent = localAgentUnderTest();
  await agent.antiEntropy.start();
  agent.faults.next = new RollcallError("request/forbidden");
  await agent.services.registerService(service({ Name: "web" }), API);
  agent.faults.next = undefined;
  expect(await agent.catalog("web")).toHaveLength(0);
  await agent.services.registerService(service({ Name: "web" }), API);
  expect(await agent.catalog("web")).toHaveLength(1);
  agent.close();
});

test("an operator ends the maintenance of a service whose token was deleted", async () => {
  await using agent = await startTestAgent(
    'acl { enabled = true default_policy = "deny" tokens { master = "root" default = "root" } }',
  );
  const AccessorID = "33333333-2222-4333-8444-555555555555";
  const SecretID = "22222222-2222-4333-8444-555555555555";
  await agent.put("/v1/acl/token", {
    AccessorID,
    SecretID,
    ServiceIdentities: [{ ServiceName: "web" }],
  });
  await agent.put(`/v1/agent/service/register?token=${SecretID}`, {
    Name: "web",
    Check: { TTL: "1h" },
  });
  await agent.send({ method: "DELETE", path: `/v1/acl/token/${AccessorID}` });
  await agent.put("/v1/agent/service/maintenance/web?enable=true");
  await agent.put("/v1/agent/check/pass/service:web");
  await agent.put("/v1/agent/service/maintenance/web?enable=false");
  await agent.platform.clock.run(5000);
  expect(await agent.get("/v1/health/checks/web")).toMatchObject([{ CheckID: "service:web" }]);
});

test.each(["acl-tokens.json", "serf/local.keyring"])(
  "the error for a mistake in %s does not quote its secrets",
  async (name) => {
    const platform = simPlatform({ seed: 1 });
    await platform.disk.makeDirectory("/data/serf");
    await writeFile(platform, `/data/${name}`, "[hunter2secret]");

    const hcl = "acl { enabled = true, enable_token_persistence = true }";
    const argv = ["-data-dir=/data", "-bind=127.0.0.1"];
    const output = await platform.clock.until(
      startTestAgent(hcl, { platform, argv }).then(async (running) => {
        await running[Symbol.asyncDispose]();
        return running.lines.join("");
      }, String),
    );
    expect(output).toContain("not valid JSON");
    expect(output).not.toContain("hunter2");
  },
);

test("a check for an unknown service gets 404 also without permissions, as in Consul", async () => {
  await using agent = await startTestAgent('acl { enabled = true default_policy = "deny" }');
  const register = (check: object) =>
    agent.call("PUT /v1/agent/check/register", { Name: "c", TTL: "10s", ...check });
  const missing = { status: 404, body: 'ServiceID "web" does not exist' };
  expect(await register({ ServiceID: "web" })).toMatchObject(missing);
  expect((await register({})).status).toBe(403);
});
