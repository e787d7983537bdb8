/**
 * The effect of each setting of a configuration file, in a complete agent. The settings of DNS are
 * in `src/dns/settings.test.ts`.
 *
 * @module-tag ci
 */
import { expect, test } from "vitest";
import { headerOf } from "../../../src/http/testkit.ts";
import { simPlatform } from "../../../src/platform/sim/index.ts";
import { startTestAgent, writeFile } from "../../../src/agent/testkit.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

const NODE_ID = "11111111-2222-4333-8444-555555555555";
/** The ID that Consul 1.16.4 derives from the machine ID in the test. */
const HOST_NODE_ID = "60707c5c-93a3-5790-6fe1-18861b0fb271";

interface Self {
  readonly Config: Readonly<Record<string, unknown>>;
  readonly DebugConfig: Readonly<Record<string, unknown>>;
  readonly Member: {
    readonly Addr: string;
    readonly Port: number;
    readonly Tags: Readonly<Record<string, string>>;
  };
  readonly Meta: Readonly<Record<string, string>>;
}
const getSelf = async ({ get }: SimAgent): Promise<Self> => (await get("/v1/agent/self")) as Self;

interface CatalogNode {
  readonly Node: string;
  readonly ID: string;
  readonly Address: string;
  readonly Datacenter: string;
  readonly TaggedAddresses: Readonly<Record<string, string>>;
  readonly Meta: Readonly<Record<string, string>>;
}
/** Returns the agent's node in the catalog, after waiting for its registration. */
async function waitForNode({ get, platform }: SimAgent): Promise<CatalogNode> {
  for (let tries = 0; tries < 20; tries++) {
    const [node] = (await get("/v1/catalog/nodes")) as CatalogNode[];
    if (node !== undefined && "consul-network-segment" in (node.Meta ?? {})) return node;
    await platform.clock.run(1000);
  }
  return expect.fail("the agent is not in its catalog");
}

/** Returns the error text of the start, or "accepted". */
const errorOf = (hcl: string, argv?: readonly string[]): Promise<string> =>
  startTestAgent(hcl, argv === undefined ? {} : { argv }).then(
    async (running) => {
      await running[Symbol.asyncDispose]();
      return "accepted";
    },
    (error: Error) => error.message,
  );

test("locality.region and locality.zone are in the node's record", async () => {
  await using running = await startTestAgent('locality { region = "eu", zone = "eu-1" }');
  expect(await waitForNode(running)).toMatchObject({ Locality: { Region: "eu", Zone: "eu-1" } });
});

test("auto_reload_config reloads changed files, and ignores invalid ones", async () => {
  const platform = simPlatform({ seed: 1 });
  await platform.disk.makeDirectory("/etc");
  const configure = (text: string): Promise<void> =>
    platform.disk.replace("/etc/a.hcl", new TextEncoder().encode(text));
  await configure('auto_reload_config = true, node_meta { rack = "r1" }');
  const argv = ["-dev", "-bind=127.0.0.1", "-config-file=/etc/a.hcl"];
  await using running = await startTestAgent("", { platform, argv });
  await configure("invalid");
  await platform.clock.run(30_000);
  await configure('auto_reload_config = true, node_meta { rack = "r2" }');
  await platform.clock.run(30_000);
  expect(running.agent.config.nodeMeta).toEqual({ rack: "r2" });
});

test("datacenter, primary_datacenter, node_name, node_id and node_meta identify the agent", async () => {
  await using running = await startTestAgent(
    `datacenter = "Berlin", primary_datacenter = "main", node_name = "db-7", node_id = "${NODE_ID}"
     node_meta { rack = "r7" }`,
  );
  expect(await waitForNode(running)).toMatchObject({
    Node: "db-7",
    ID: NODE_ID,
    Datacenter: "berlin",
    Meta: { rack: "r7" },
  });
  const { Config, DebugConfig, Meta } = await getSelf(running);
  expect(Config).toMatchObject({ NodeName: "db-7", NodeID: NODE_ID, Datacenter: "berlin" });
  expect(DebugConfig).toMatchObject({ PrimaryDatacenter: "main" });
  expect(Meta).toMatchObject({ rack: "r7" });
});

test("disable_host_node_id = false derives the node ID from the ID of the machine, as Consul does", async () => {
  const idOf = async (hcl: string): Promise<string> => {
    const platform = simPlatform({ seed: hcl });
    await writeFile(platform, "/etc/machine-id", "0123456789abcdef0123456789abcdef\n");
    await using running = await startTestAgent(hcl, { platform });
    return running.agent.nodeId;
  };
  expect(await idOf("disable_host_node_id = false")).toBe(HOST_NODE_ID);
  expect(await idOf("")).not.toBe(HOST_NODE_ID);
});

test("acl_datacenter is the deprecated name of primary_datacenter", async () => {
  await using running = await startTestAgent('acl_datacenter = "main" acl { enabled = false }');
  expect((await getSelf(running)).DebugConfig).toMatchObject({ PrimaryDatacenter: "main" });
  expect(running.lines.join("\n")).toContain("The 'acl_datacenter' field is deprecated.");
});

test("server selects the role; bootstrap and bootstrap_expect determine how a cluster bootstraps", async () => {
  const argv = ["-bind=127.0.0.1", "-data-dir=/data"];
  {
    await using client = await startTestAgent("", { argv });
    expect((await getSelf(client)).Member.Tags).toMatchObject({ role: "node" });
    expect((await client.send({ path: "/v1/kv/a" })).body).toBe("No known Consul servers");
  }
  {
    await using one = await startTestAgent("server = true, bootstrap_expect = 3", { argv });
    expect((await getSelf(one)).Member.Tags).toMatchObject({ expect: "3" });
  }
  for (const alone of ["bootstrap = true", "bootstrap_expect = 1"]) {
    await using running = await startTestAgent(`server = true, ${alone}`, { argv });
    expect((await getSelf(running)).Member.Tags).toMatchObject({ bootstrap: "1" });
  }
});

test("-dev starts with -bootstrap-expect=1", async () => {
  const argv = ["-dev", "-server", "-bootstrap-expect=1"];
  await using running = await startTestAgent("", { argv });
  expect(await running.get("/v1/status/leader")).toBe("127.0.0.1:8300");
});

test("data_dir stores the node's ID and the agent's services", async () => {
  const platform = simPlatform({ seed: "data", hostname: "n1" });
  const settings = 'server = true, bootstrap = true, data_dir = "/data"';
  const argv = ["-bind=127.0.0.1"];
  let id: unknown;
  {
    await using first = await startTestAgent(settings, { platform, argv });
    await platform.clock.until(first.put("/v1/agent/service/register", { Name: "web" }));
    id = (await getSelf(first)).Config["NodeID"];
  }
  await using again = await startTestAgent(settings, { platform, argv });
  expect((await getSelf(again)).Config["NodeID"]).toBe(id);
  expect(await again.get("/v1/agent/services")).toHaveProperty("web");
});

test("bind_addr, advertise_addr and advertise_addr_wan are the addresses that other agents use", async () => {
  await using running = await startTestAgent(
    'advertise_addr = "192.0.2.1", advertise_addr_wan = "198.51.100.1"',
  );
  const node = await waitForNode(running);
  expect(node.Address).toBe("192.0.2.1");
  expect(node.TaggedAddresses).toEqual({
    lan: "192.0.2.1",
    lan_ipv4: "192.0.2.1",
    wan: "198.51.100.1",
    wan_ipv4: "198.51.100.1",
  });
  const wan = (await running.get("/v1/agent/members?wan=1")) as Self["Member"][];
  expect([(await getSelf(running)).Member.Addr, wan[0]?.Addr]).toEqual([
    "192.0.2.1",
    "198.51.100.1",
  ]);
  await using bound = await startTestAgent('bind_addr = "127.0.0.9"', { argv: ["-dev"] });
  expect((await waitForNode(bound)).Address).toBe("127.0.0.9");
});

test("advertise_addr_ipv4, advertise_addr_ipv6, advertise_addr_wan_ipv4, advertise_addr_wan_ipv6 and tagged_addresses are tagged addresses of the node", async () => {
  await using running = await startTestAgent(
    `advertise_addr_ipv4 = "192.0.2.4", advertise_addr_ipv6 = "2001:db8::6"
     advertise_addr_wan_ipv4 = "198.51.100.4", advertise_addr_wan_ipv6 = "2001:db8:1::6"
     tagged_addresses { backup = "203.0.113.9" }`,
  );
  expect((await waitForNode(running)).TaggedAddresses).toEqual({
    lan: "127.0.0.1",
    lan_ipv4: "192.0.2.4",
    lan_ipv6: "2001:db8::6",
    wan: "127.0.0.1",
    wan_ipv4: "198.51.100.4",
    wan_ipv6: "2001:db8:1::6",
    backup: "203.0.113.9",
  });
});

test("client_addr, addresses.http, addresses.dns, ports.http and ports.dns are the addresses of the HTTP and DNS servers", async () => {
  const started = ({ lines }: SimAgent): string[] =>
    lines.flatMap((line) => {
      const [, address, network, protocol = "dns"] =
        /(?:Started DNS|Starting) server: address=(\S+) network=(\w+)(?: protocol=(\w+))?/.exec(
          line,
        ) ?? [];
      return address === undefined ? [] : `${protocol.toUpperCase()} ${address} ${network}`;
    });
  await using running = await startTestAgent(
    'client_addr = "127.0.0.2 127.0.0.3", ports { http = 80, dns = 53 }',
  );
  expect(started(running)).toEqual([
    "DNS 127.0.0.2:53 udp",
    "DNS 127.0.0.2:53 tcp",
    "DNS 127.0.0.3:53 udp",
    "DNS 127.0.0.3:53 tcp",
    "HTTP 127.0.0.2:80 tcp",
    "HTTP 127.0.0.3:80 tcp",
  ]);
  const read = { path: "/v1/status/leader", headers: { Host: "127.0.0.3" } };
  expect((await running.send(read, "127.0.0.3")).status).toBe(200);
  await using separate = await startTestAgent(
    'addresses { http = "127.0.0.4", dns = "127.0.0.5" }, ports { dns = 54 }',
  );
  expect(started(separate)).toEqual([
    "DNS 127.0.0.5:54 udp",
    "DNS 127.0.0.5:54 tcp",
    "HTTP 127.0.0.4:8500 tcp",
  ]);
  await using disabled = await startTestAgent("ports { http = -1, dns = 0 }");
  expect(started(disabled)).toEqual([]);
});

test("unix_sockets.user, unix_sockets.group and unix_sockets.mode set the owner and mode of socket files", async () => {
  const platform = simPlatform({ seed: "sockets", hostname: "n1" });
  const { network } = platform;
  const listened: object[] = [];
  const listen = network.listen.bind(network);
  network.listen = (local, accept) => {
    listened.push(local);
    return listen(local, accept);
  };
  await using _running = await startTestAgent(
    `addresses { http = "unix:///run/a.sock" }
     unix_sockets { user = "consul", group = "998", mode = "770" }`,
    { platform },
  );
  const access = { user: "consul", group: "998", mode: "770" };
  expect(listened).toContainEqual({ path: "/run/a.sock", access });
});

test("ports.serf_lan, ports.serf_wan and ports.server are advertised to other agents", async () => {
  await using running = await startTestAgent("ports { serf_lan = 1, serf_wan = 2, server = 3 }");
  const { Member } = await getSelf(running);
  expect(Member).toMatchObject({ Port: 1, Tags: { port: "3", wan_join_port: "2" } });
  expect(await running.get("/v1/status/leader")).toBe("127.0.0.1:3");
});

test("translate_wan_addrs is returned as a header", async () => {
  await using running = await startTestAgent("translate_wan_addrs = true");
  const response = await running.send({ path: "/v1/catalog/nodes" });
  expect(headerOf(response, "X-Consul-Translate-Addresses")).toBe("true");
});

test("http_config.block_endpoints and http_config.allow_write_http_from restrict requests, and http_config.response_headers adds headers", async () => {
  await using running = await startTestAgent(
    `http_config {
       block_endpoints = ["/v1/agent/self"], response_headers { x-site = "b" }
       allow_write_http_from = ["10.0.0.0/8"]
     }`,
  );
  expect((await running.send({ path: "/v1/agent/self" })).status).toBe(403);
  const response = await running.send({ path: "/v1/status/leader" });
  expect([response.status, headerOf(response, "X-Site")]).toEqual([200, "b"]);
  const write = { method: "PUT", path: "/v1/kv/a", body: "1" };
  expect((await running.send(write)).body).toBe("Access is restricted");
  await using open = await startTestAgent(
    'http_config { allow_write_http_from = ["10.0.0.0/8", "127.0.0.0/8"] }',
  );
  expect((await open.send(write)).status).toBe(200);
});

test("http_config.allowed_hosts permits a host name", async () => {
  await using running = await startTestAgent('http_config { allowed_hosts = ["consul.example"] }');
  const { http } = running.agent.config.ports;
  const status = async (name: string): Promise<number> =>
    (
      await running.send({
        path: "/v1/status/leader",
        headers: { Host: `${name}:${http}`, "Accept-Language": "en" },
      })
    ).status;
  expect([await status("consul.example"), await status("evil.example")]).toEqual([200, 403]);
});

test("disable_external_checks keeps a server from running the checks of external nodes", async () => {
  const body = JSON.stringify({
    Node: "db",
    Address: "10.0.0.9",
    NodeMeta: { "external-node": "true" },
    Check: { Name: "tcp", Status: "warning", Definition: { TCP: "10.0.0.9:1", Interval: "1s" } },
  });
  for (const [isDisabled, Status, feature] of [
    [false, "critical", "1"],
    [true, "warning", undefined],
  ]) {
    await using running = await startTestAgent(`disable_external_checks = ${isDisabled}`, {
      argv: ["-server", "-bootstrap", "-bind=127.0.0.1", "-data-dir=/data"],
    });
    await running.platform.clock.run(30_000);
    await running.platform.clock.until(running.put("/v1/catalog/register", body));
    await running.platform.clock.run(30_000);
    expect(await running.get("/v1/health/node/db")).toMatchObject([{ Status }]);
    expect((await getSelf(running)).Member.Tags["ft_en"]).toBe(feature);
  }
});

test("external_check_targets limits the addresses of the checks of external nodes", async () => {
  await using running = await startTestAgent('external_check_targets = ["10.0.0.8"]', {
    argv: ["-server", "-bootstrap", "-bind=127.0.0.1", "-data-dir=/data"],
  });
  const Checks = ["10.0.0.8", "10.0.0.9"].map((Name) => ({
    Name,
    Status: "warning",
    Definition: { TCP: `${Name}:1`, Interval: "1s" },
  }));
  const node = { Node: "db", Address: "10.0.0.9", NodeMeta: { "external-node": "true" }, Checks };
  await running.platform.clock.run(30_000);
  await running.platform.clock.until(running.put("/v1/catalog/register", JSON.stringify(node)));
  await running.platform.clock.run(5000);
  expect(await running.get("/v1/health/node/db")).toMatchObject([
    { Output: expect.stringContaining("connection refused") },
    { Output: expect.stringContaining("not permitted by external_check_targets") },
  ]);
});

test("http_config.use_cache = false ignores ?cached", async () => {
  const cacheOf = async ({ send }: SimAgent): Promise<string | undefined> =>
    headerOf(await send({ path: "/v1/health/service/consul?cached" }), "X-Cache");
  await using usual = await startTestAgent("");
  expect([await cacheOf(usual), await cacheOf(usual)]).toEqual(["MISS", "HIT"]);
  await using without = await startTestAgent("http_config { use_cache = false }");
  expect([await cacheOf(without), await cacheOf(without)]).toEqual([undefined, undefined]);
});

test("http_config.max_header_bytes limits the size of request headers", async () => {
  await using running = await startTestAgent("http_config { max_header_bytes = 1000 }");
  const status = async (length: number): Promise<number> =>
    (await running.send({ path: "/v1/status/leader", headers: { "X-A": "a".repeat(length) } }))
      .status;
  expect([await status(100), await status(2000)]).toEqual([200, 431]);
});

test("disable_http_unprintable_char_filter accepts paths with unprintable characters", async () => {
  const path = "/v1/kv/a%01";
  await using strict = await startTestAgent("");
  expect((await strict.send({ path })).status).toBe(400);
  await using lenient = await startTestAgent("disable_http_unprintable_char_filter = true");
  expect((await lenient.send({ path })).status).toBe(404);
});

test("default_query_time and max_query_time limit the duration of blocking queries", async () => {
  await using running = await startTestAgent('default_query_time = "20s", max_query_time = "60s"');
  const { clock } = running.platform;
  await running.put("/v1/kv/a", "1");
  const durationMs = async (wait: string): Promise<number> => {
    const startedAt = clock.now();
    let respondedAt = 0;
    const response = running.send({ path: `/v1/kv/a?index=999${wait}` }).then(() => {
      respondedAt = clock.now();
    });
    await clock.run(80_000);
    await response;
    return respondedAt - startedAt;
  };
  // Up to 1/16 is added at random.
  const within = async (wait: string, ms: number): Promise<void> => {
    const duration = await durationMs(wait);
    expect(duration).toBeGreaterThanOrEqual(ms);
    expect(duration).toBeLessThanOrEqual(ms * (17 / 16) + 1);
  };
  await within("", 20_000);
  await within("&wait=10m", 60_000);
});

test("discovery_max_stale allows any server to answer catalog requests", async () => {
  await using running = await startTestAgent('discovery_max_stale = "5s"');
  const modeOf = async (path: string): Promise<string | undefined> =>
    headerOf(await running.send({ path }), "X-Consul-Effective-Consistency");
  expect(await modeOf("/v1/catalog/nodes")).toBe("stale");
  expect(await modeOf("/v1/catalog/nodes?consistent")).toBe("consistent");
  await using strict = await startTestAgent("");
  expect(
    headerOf(await strict.send({ path: "/v1/catalog/nodes" }), "X-Consul-Effective-Consistency"),
  ).toBe("leader");
});

test("session_ttl_min is the shortest TTL of a session", async () => {
  await using running = await startTestAgent('session_ttl_min = "30s"');
  await waitForNode(running);
  const create = (TTL: string) =>
    running.send({ method: "PUT", path: "/v1/session/create", body: JSON.stringify({ TTL }) });
  expect((await create("29s")).body).toContain("must be between [30s=24h0m0s]");
  expect((await create("30s")).status).toBe(200);
});

test.each([
  ["", 0.3 * 2 ** 30],
  ["limits { memory_max_bytes = 100000000 }", 30_000_000],
])("limits.memory_max_bytes sets the sizes of the pools: %j", async (hcl, bytes) => {
  await using running = await startTestAgent(`${hcl}\ntelemetry { disable_hostname = true }`);
  await running.platform.clock.run(10_000);
  const { body } = await running.send({ path: "/v1/agent/metrics" });
  expect((JSON.parse(body) as { Gauges: unknown }).Gauges).toContainEqual({
    Name: "consul.memory.pool_bytes",
    Value: Math.floor(bytes),
    Labels: { pool: "requests" },
  });
  await expect(startTestAgent("limits { memory_max_bytes = 1000 }")).rejects.toThrow("at least");
});

test("limits.http_max_conns_per_client, limits.kv_max_value_size and limits.txn_max_req_len limit connections and sizes", async () => {
  await using running = await startTestAgent(
    "limits { http_max_conns_per_client = 1, kv_max_value_size = 10, txn_max_req_len = 200 }",
  );
  const put = async (path: string, body: string) =>
    (await running.send({ method: "PUT", path, body })).status;
  expect([await put("/v1/kv/a", "x".repeat(10)), await put("/v1/kv/a", "x".repeat(11))]).toEqual([
    200, 413,
  ]);
  expect([
    await put("/v1/txn", `[]${" ".repeat(198)}`),
    await put("/v1/txn", `[]${" ".repeat(199)}`),
  ]).toEqual([200, 413]);
  const { network, clock } = running.platform;
  await clock.settle();
  const { signal } = new AbortController();
  const first = await network.connect({ host: "127.0.0.1", port: 8500 }, { signal });
  expect((await running.send({ path: "/v1/status/leader" })).status).toBe(429);
  first.destroy();
  await clock.settle();
  expect((await running.send({ path: "/v1/status/leader" })).status).toBe(200);
});

test("limits.https_handshake_timeout closes a silent connection", async () => {
  await using running = await startTestAgent(
    'ports { https = 8501 } limits { https_handshake_timeout = "2s" }',
  );
  const { network, clock } = running.platform;
  const { signal } = new AbortController();
  const stream = (await network.connect({ host: "127.0.0.1", port: 8501 }, { signal })).resume();
  await clock.run(1900);
  expect(stream.readableEnded || stream.destroyed).toBe(false);
  await clock.run(200);
  expect(stream.readableEnded || stream.destroyed).toBe(true);
});

test("service, services, check and checks are registered", async () => {
  await using running = await startTestAgent(
    `service { name = "one" }, services = [{ name = "two" }, { name = "three" }]
     check { id = "a", name = "a", ttl = "1m" }, checks = [{ id = "b", name = "b", ttl = "1m" }]`,
  );
  expect(Object.keys((await running.get("/v1/agent/services")) as object).toSorted()).toEqual([
    "one",
    "three",
    "two",
  ]);
  expect(Object.keys((await running.get("/v1/agent/checks")) as object).toSorted()).toEqual([
    "a",
    "b",
  ]);
});

async function outputOf({ get }: SimAgent, where: "agent" | "catalog"): Promise<string> {
  if (where === "agent") {
    const checks = (await get("/v1/agent/checks")) as Record<string, { Output: string }>;
    return checks["a"]?.Output ?? "";
  }
  const [check] = (await get("/v1/health/node/n1?filter=CheckID==a")) as { Output: string }[];
  return check?.Output ?? "";
}
const TTL_CHECK = 'check { id = "a", name = "a", ttl = "1h", status = "passing" }';
const updateCheck = (running: SimAgent, Output: string): Promise<void> =>
  running.put("/v1/agent/check/update/a", { Status: "passing", Output });

test("check_output_max_size limits the output of a check", async () => {
  await using running = await startTestAgent(`check_output_max_size = 4, ${TTL_CHECK}`);
  await updateCheck(running, "abcdefgh");
  expect(await outputOf(running, "agent")).toBe("abcd ... (captured 4 of 8 bytes)");
});

test("check_update_interval delays the write of a changed output; 0s writes it at once", async () => {
  await using running = await startTestAgent(`check_update_interval = "10s", ${TTL_CHECK}`);
  await waitForNode(running);
  await updateCheck(running, "first");
  await running.platform.clock.run(0);
  await updateCheck(running, "news");
  expect(await outputOf(running, "catalog")).toBe("first");
  await running.platform.clock.run(15_000);
  expect(await outputOf(running, "catalog")).toBe("news");
  await using eager = await startTestAgent(`check_update_interval = "0s", ${TTL_CHECK}`);
  await waitForNode(eager);
  await updateCheck(eager, "first");
  await eager.platform.clock.run(0);
  await updateCheck(eager, "news");
  await eager.platform.clock.run(0);
  expect(await outputOf(eager, "catalog")).toBe("news");
});

test("discard_check_output discards the output of checks", async () => {
  await using running = await startTestAgent(`discard_check_output = true, ${TTL_CHECK}`);
  await updateCheck(running, "news");
  expect(await outputOf(running, "agent")).toBe("");
});

test("enable_script_checks allows all script checks, enable_local_script_checks only configured ones", async () => {
  const script = 'check { id = "s", name = "s", args = ["/bin/true"], interval = "10s" }';
  const remote = { Name: "r", Args: ["/bin/true"], Interval: "10s" };
  const registration = {
    method: "PUT",
    path: "/v1/agent/check/register",
    body: JSON.stringify(remote),
  };
  expect(await errorOf(script)).toContain("Scripts are disabled on this agent;");
  await using local = await startTestAgent(`enable_local_script_checks = true, ${script}`);
  expect((await local.send(registration)).body).toContain(
    "Scripts are disabled on this agent from remote calls;",
  );
  await using both = await startTestAgent(`enable_script_checks = true, ${script}`);
  expect((await both.send(registration)).status).toBe(200);
});

test("disable_coordinates disables network coordinates", async () => {
  await using running = await startTestAgent("disable_coordinates = true");
  expect((await running.send({ path: "/v1/coordinate/nodes" })).body).toContain("disabled");
});

test("log_level and log_json set the level and format of the log", async () => {
  await using running = await startTestAgent(
    'log_level = "warn", log_json = true, bootstrap = true',
  );
  expect(running.lines.length).toBeGreaterThan(0);
  for (const line of running.lines) {
    expect(JSON.parse(line)).toMatchObject({
      "@level": expect.stringMatching(/warn|error/) as string,
    });
  }
});

test("acl_enforce_version_8 only logs a warning", async () => {
  await using running = await startTestAgent("acl_enforce_version_8 = true");
  expect(running.lines.join("\n")).toContain(
    'config key "acl_enforce_version_8" is deprecated and should be removed',
  );
});

test("telemetry.prefix_filter, telemetry.filter_default and telemetry.disable_hostname select and name the metrics", async () => {
  const namesWith = async (hcl: string): Promise<readonly string[]> => {
    // With Prometheus enabled, the names of gauges contain the hostname.
    await using running = await startTestAgent(
      `telemetry { prometheus_retention_time = "1m", ${hcl} }`,
    );
    await running.put("/v1/kv/a", "1");
    const { Gauges, Counters, Samples } = (await running.get("/v1/agent/metrics")) as Record<
      string,
      { Name: string }[]
    >;
    return [...(Gauges ?? []), ...(Counters ?? []), ...(Samples ?? [])].map(({ Name }) => Name);
  };
  const usual = await namesWith("");
  expect(usual).toContain("consul.n1.runtime.alloc_bytes");
  expect(await namesWith("disable_hostname = true")).toContain("consul.runtime.alloc_bytes");
  const without = await namesWith('disable_hostname = true, prefix_filter = ["-consul.runtime"]');
  expect(without.filter((name) => name.startsWith("consul.runtime"))).toEqual([]);
  expect(without.length).toBeGreaterThan(0);
  const only = await namesWith(
    'disable_hostname = true, filter_default = false, prefix_filter = ["+consul.runtime"]',
  );
  expect(only.length).toBeGreaterThan(0);
  expect(only.filter((name) => !name.startsWith("consul.runtime"))).toEqual([]);
});

test("measures rpc.server.call only if telemetry.prefix_filter names it", async () => {
  const linesWith = async (rule: string): Promise<string[]> => {
    await using running = await startTestAgent(
      `telemetry { prometheus_retention_time = "1m", prefix_filter = ["${rule}"] }`,
    );
    await running.put("/v1/kv/a", "1");
    await running.send({ path: "/v1/kv/a?stale&dc=none" });
    const { body } = await running.send({ path: "/v1/agent/metrics?format=prometheus" });
    return body.match(/^consul_rpc_server_call_count.*KVS.*/gm) ?? [];
  };
  expect(await linesWith("+consul.rpc")).toEqual([]);
  expect(await linesWith("+consul.rpc.server.call")).toEqual([
    'consul_rpc_server_call_count{method="KVS.Apply",errored="false",request_type="write",rpc_type="net/rpc",leader="true",target_datacenter="dc1",locality="local"} 1',
    'consul_rpc_server_call_count{method="KVS.Get",errored="true",request_type="read",rpc_type="net/rpc",leader="true",allow_stale="true",blocking="false",target_datacenter="none",locality="forwarded"} 1',
  ]);
});

test("telemetry.statsd_address, telemetry.statsite_address, telemetry.dogstatsd_addr and telemetry.dogstatsd_tags send metrics to a receiver", async () => {
  const platform = simPlatform({ seed: "metrics", hostname: "n1" });
  const { network, clock } = platform;
  const received = { statsd: "", statsite: "", dogstatsd: "" };
  await network.bindDatagram({ host: "127.0.0.1", port: 8125 }, (bytes) => {
    received.statsd += Buffer.from(bytes).toString();
  });
  await network.bindDatagram({ host: "127.0.0.1", port: 8126 }, (bytes) => {
    received.dogstatsd += Buffer.from(bytes).toString();
  });
  await network.listen({ host: "127.0.0.1", port: 8127 }, (stream) => {
    stream.on("data", (bytes: Buffer) => (received.statsite += bytes.toString()));
  });
  await using running = await startTestAgent(
    `telemetry {
       statsd_address = "127.0.0.1:8125", dogstatsd_addr = "127.0.0.1:8126"
       statsite_address = "127.0.0.1:8127", dogstatsd_tags = ["site:b"]
     }`,
    { platform },
  );
  await running.put("/v1/kv/a", "1");
  await clock.run(12_000);
  expect(received.statsd).toMatch(/^consul\.\S*kvs\.apply\S*:[\d.]+\|ms$/m);
  expect(received.statsite).toMatch(/^consul\.\S*kvs\.apply\S*:[\d.]+\|ms$/m);
  expect(received.dogstatsd).toMatch(/^consul\.\S*kvs\.apply\S*:[\d.]+\|ms\|#\S*site:b/m);
});

test("telemetry.metrics_prefix is the prefix of all metrics, and telemetry.prometheus_retention_time enables the Prometheus format", async () => {
  await using running = await startTestAgent(
    'telemetry { metrics_prefix = "site", prometheus_retention_time = "1m" }',
  );
  const { body } = await running.send({ path: "/v1/agent/metrics?format=prometheus" });
  expect(body).toMatch(/^site_/m);
  await using without = await startTestAgent("");
  expect((await without.send({ path: "/v1/agent/metrics?format=prometheus" })).body).toBe("");
});

test("a reload applies the same settings as Consul's, and no others", async () => {
  const platform = simPlatform({ seed: "reload", hostname: "n1" });
  await platform.disk.makeDirectory("/etc");
  const configure = (text: string): Promise<void> =>
    platform.disk.replace("/etc/a.hcl", new TextEncoder().encode(text));
  await configure('node_meta { rack = "r1" }');
  const argv = ["-dev", "-bind=127.0.0.1", "-config-file=/etc/a.hcl"];
  await using running = await startTestAgent("", { platform, argv });
  await configure(
    `node_meta { rack = "r2" }, dns_config { node_ttl = "9s", only_passing = true }
     recursors = ["10.9.0.1"], discard_check_output = true, discovery_max_stale = "5s"
     limits { http_max_conns_per_client = 7, kv_max_value_size = 3 }
     log_level = "warn", node_name = "other", http_config { block_endpoints = ["/v1/kv"] }
     service { name = "new" }`,
  );
  await running.agent.reload();
  expect((await waitForNode(running)).Meta).toMatchObject({ rack: "r2" });
  expect(running.agent.config).toMatchObject({
    nodeMeta: { rack: "r2" },
    dns: { nodeTtlS: 9, onlyPassing: true, recursion: { recursors: ["10.9.0.1"] } },
    discardCheckOutput: true,
    discoveryMaxStaleMs: 5000,
    limits: { httpMaxConnsPerClient: 7, kvMaxValueSizeBytes: 524_288 },
    logLevel: "WARN",
    nodeName: "n1",
    http: { blockEndpoints: [] },
  });
  expect(await running.get("/v1/agent/services")).toHaveProperty("new");
  expect(
    (await running.send({ method: "PUT", path: "/v1/kv/a", body: "long enough" })).status,
  ).toBe(200);
});
