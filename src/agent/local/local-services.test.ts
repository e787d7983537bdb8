/** Registrations and their synchronization with the catalog, with a simulated clock. */
import { expect, test, vi } from "vitest";
import { RollcallError } from "../../errors/index.ts";
import { MINUTE, SECOND } from "../../encoding/go/index.ts";
import type { CheckDefinition } from "../../model/index.ts";
import { registration } from "../../server/endpoints/testkit.ts";
import { CHECK_UPDATE_INTERVAL_MS, check, localAgentUnderTest, service } from "../testkit.ts";
import { sameService } from "./catalog-differences.ts";
import { registerConfigured } from "./load-registrations.ts";
import type { RegisterServiceOptions } from "./local-services.ts";
import { LocalState } from "./local-state.ts";

const API = { origin: "api", replaceExistingChecks: false } as const;
const web = service({ Name: "web", Port: 80, Check: check({ TTL: 10 * SECOND }) });

test("a registered service and its check are in the catalog when the call resolves", async () => {
  const agent = localAgentUnderTest();
  await agent.services.registerService(web, API);
  expect(await agent.catalog("web")).toMatchObject([
    { Node: "n1", ServiceID: "web", ServicePort: 80, NodeMeta: { rack: "r1" } },
  ]);
  expect(await agent.catalogChecks()).toMatchObject([
    {
      CheckID: "service:web",
      Name: "Service 'web' check",
      Status: "critical",
      ServiceID: "web",
      Type: "ttl",
    },
  ]);
  agent.close();
  expect(agent.platform.clock.timerCount).toBe(0);
});

test("a service with named ports has its default port for clients that know only one", async () => {
  const agent = localAgentUnderTest();
  const Ports = [
    { Name: "admin", Port: 9901, Default: false },
    { Name: "http", Port: 8080, Default: true },
  ];
  await agent.services.registerService(service({ Name: "web", Address: "10.0.0.7", Ports }), API);
  const ServiceTaggedAddresses = { lan_ipv4: { Address: "10.0.0.7", Port: 8080 } };
  expect(await agent.catalog("web")).toMatchObject([
    { ServicePort: 8080, ServicePorts: Ports, ServiceTaggedAddresses },
  ]);
  const registered = agent.state.services.get("web")?.service ?? expect.fail("not registered");
  // Consul 1.8 does not store the names.
  expect(sameService({ ...registered, Tags: null, Ports: null }, registered)).toBe(true);
  expect(sameService({ ...registered, Tags: [], Ports: [] }, registered)).toBe(false);
  agent.close();
});

test("a TTL check passes after an update, and is critical when the TTL expires", async () => {
  const agent = localAgentUnderTest();
  await agent.services.registerService(web, API);
  await agent.services.updateTtl("service:web", "passing", "fine");
  expect(await agent.catalogChecks()).toMatchObject([{ Status: "passing", Output: "fine" }]);
  await agent.platform.clock.run(9_999);
  expect(await agent.catalogChecks()).toMatchObject([{ Status: "passing" }]);
  await agent.platform.clock.run(1);
  expect(await agent.catalogChecks()).toMatchObject([
    {
      Status: "critical",
      Output: "TTL expired (last output before timeout follows): fine",
    },
  ]);
  agent.close();
});

test("writes a changed output after 0.5 to 1.5 update intervals", async () => {
  const agent = localAgentUnderTest();
  const longTtl = service({ Name: "web", Check: check({ TTL: 60 * MINUTE }) });
  await agent.services.registerService(longTtl, API);
  await agent.services.updateTtl("service:web", "passing", "one");
  await agent.services.updateTtl("service:web", "passing", "two");
  expect(agent.state.checks.get("service:web")?.check.Output).toBe("two");
  expect(await agent.catalogChecks()).toMatchObject([{ Output: "one" }]);
  await agent.platform.clock.run(CHECK_UPDATE_INTERVAL_MS / 2 - 1);
  expect(await agent.catalogChecks()).toMatchObject([{ Output: "one" }]);
  await agent.platform.clock.run(CHECK_UPDATE_INTERVAL_MS + 1);
  expect(await agent.catalogChecks()).toMatchObject([{ Output: "two" }]);
  agent.close();
});

test("registering again keeps the status of checks, and the checks that it does not contain", async () => {
  const agent = localAgentUnderTest();
  await agent.services.registerService(web, API);
  await agent.services.registerCheck(
    check({ CheckID: "extra", Name: "extra", ServiceID: "web", TTL: MINUTE }),
    "api",
  );
  await agent.services.updateTtl("service:web", "passing", "fine");
  await agent.services.registerService({ ...web, Port: 81 }, API);
  expect(await agent.catalog("web")).toMatchObject([{ ServicePort: 81 }]);
  expect(await agent.catalogChecks()).toMatchObject([
    { CheckID: "extra" },
    { CheckID: "service:web", Status: "passing", Output: "fine" },
  ]);
  await agent.services.registerService(web, { ...API, replaceExistingChecks: true });
  expect(await agent.catalogChecks()).toMatchObject([{ CheckID: "service:web" }]);
  agent.close();
});

test("an identical registration sends nothing, unless an earlier write failed", async () => {
  const agent = localAgentUnderTest();
  await agent.antiEntropy.start();
  const register = async (token: string): Promise<number> => {
    agent.calls.length = 0;
    await agent.services.registerService({ ...web, Token: token }, API);
    await agent.services.registerCheck(check({ Name: "probe", TTL: MINUTE, Token: token }), "api");
    return agent.calls.length;
  };
  agent.faults.next = new Error("No cluster leader");
  await register("one");
  agent.faults.next = undefined;
  expect(await register("one")).toBeGreaterThan(0);
  expect(await agent.catalogChecks()).toHaveLength(2);
  expect(await register("one")).toBe(0);
  expect(await register("two")).toBeGreaterThan(0);
  agent.close();
});

test("an identical registration does not cancel the deferred write of an output", async () => {
  const agent = localAgentUnderTest();
  const longTtl = service({ Name: "web", Check: check({ TTL: 60 * MINUTE }) });
  await agent.services.registerService(longTtl, API);
  await agent.services.updateTtl("service:web", "passing", "one");
  await agent.services.updateTtl("service:web", "passing", "two");
  await agent.services.registerService(longTtl, API);
  await agent.platform.clock.run(CHECK_UPDATE_INTERVAL_MS * 1.5);
  expect(await agent.catalogChecks()).toMatchObject([{ Output: "two" }]);
  agent.close();
});

test("a full sync removes records of the node that the agent does not have", async () => {
  const agent = localAgentUnderTest();
  agent.server.apply({
    type: "Register",
    body: registration("n1", {
      service: { ID: "stray", Service: "stray" },
      checks: [
        { CheckID: "stray", Status: "passing" },
        { CheckID: "serfHealth", Status: "passing" },
      ],
    }),
  });
  agent.server.apply({
    type: "Register",
    body: registration("n1", { service: { ID: "consul", Service: "consul" } }),
  });
  await agent.antiEntropy.start();
  expect(await agent.catalog("stray")).toEqual([]);
  expect(await agent.catalog("consul")).toHaveLength(1);
  expect((await agent.catalogChecks()).map(({ CheckID }) => CheckID)).toEqual(["serfHealth"]);
  agent.close();
});

test("restores a record missing in the catalog within two minutes, and writes nothing if both agree", async () => {
  const agent = localAgentUnderTest();
  await agent.services.registerService(service({ Name: "web" }), API);
  await agent.antiEntropy.start();
  const before = agent.server.store.lastIndex;
  await agent.platform.clock.run(120_000);
  expect(agent.server.store.lastIndex).toBe(before);
  agent.server.apply({
    type: "Deregister",
    body: { Datacenter: "dc1", Node: "n1", ServiceID: "web", CheckID: "" },
  });
  await agent.platform.clock.run(120_000);
  expect(await agent.catalog("web")).toHaveLength(1);
  agent.close();
});

test("keeps a registration that could not be written, and retries it", async () => {
  const agent = localAgentUnderTest();
  await agent.antiEntropy.start();
  agent.faults.next = new Error("No cluster leader");
  await agent.services.registerService(service({ Name: "web" }), API);
  expect(agent.state.services.has("web")).toBe(true);
  expect(await agent.catalog("web")).toEqual([]);
  agent.faults.next = undefined;
  await agent.platform.clock.run(4000);
  expect(await agent.catalog("web")).toHaveLength(1);
  agent.close();
});

test("a change of the servers causes a full sync", async () => {
  const agent = localAgentUnderTest();
  agent.antiEntropy.serversChanged();
  await agent.platform.clock.run(120_000);
  expect(agent.calls).toEqual([]);
  await agent.services.registerService(service({ Name: "web" }), API);
  await agent.antiEntropy.start();
  agent.server.apply({
    type: "Deregister",
    body: { Datacenter: "dc1", Node: "n1", ServiceID: "", CheckID: "" },
  });
  agent.antiEntropy.serversChanged();
  await agent.platform.clock.run(3000);
  expect(await agent.catalog("web")).toHaveLength(1);
  agent.close();
});

test("a write that ACLs refuse is retried by the next full sync, and does not delay others", async () => {
  const agent = localAgentUnderTest();
  await agent.antiEntropy.start();
  agent.calls.length = 0;
  agent.faults.next = new RollcallError("request/forbidden");
  await agent.services.registerService(service({ Name: "web" }), API);
  await agent.services.deregisterService("web");
  await agent.services.registerService(service({ Name: "web" }), API);
  // Deregistrations are also tried with the agent's token.
  const deregistrations = ["Catalog.Deregister", "Catalog.Deregister"];
  const registrations = ["Catalog.Register", ...deregistrations, "Catalog.Register"];
  expect(agent.calls).toEqual(registrations);
  agent.faults.next = undefined;
  await agent.antiEntropy.syncChanges();
  expect(agent.calls).toEqual(registrations);
  await agent.platform.clock.run(120_000);
  expect(await agent.catalog("web")).toHaveLength(1);
  agent.close();
});

test("uses the token of a registration for its registration and deregistration", async () => {
  const agent = localAgentUnderTest();
  await agent.antiEntropy.start();
  agent.tokens.length = 0;
  const probe = check({ Name: "probe", TTL: SECOND, Token: "of the check" });
  await agent.services.registerService(service({ Name: "web", Token: "of the service" }), API);
  await agent.services.registerCheck(probe, "api");
  await agent.services.deregisterCheck("probe");
  await agent.services.deregisterService("web");
  expect(agent.tokens).toEqual([
    "of the service",
    "of the check",
    "of the check",
    "of the service",
  ]);
  agent.close();
});

test("EnableTagOverride: the tags in the catalog override the agent's", async () => {
  const agent = localAgentUnderTest();
  const Check = check({ TTL: 3600 * SECOND });
  const tagged = service({ Name: "web", Tags: ["mine"], EnableTagOverride: true, Check });
  await agent.services.registerService(tagged, API);
  const result = agent.server.apply({
    type: "Register",
    body: registration("n1", {
      id: "11111111-1111-4111-8111-111111111111",
      service: { ID: "web", Service: "web", Tags: ["theirs"], EnableTagOverride: true },
    }),
  });
  expect(result.kind).toBe("done");
  expect(await agent.catalog("web")).toMatchObject([{ ServiceTags: ["theirs"] }]);
  await agent.antiEntropy.start();
  expect(await agent.catalog("web")).toMatchObject([{ ServiceTags: ["theirs"] }]);
  expect(agent.state.services.get("web")?.service.Tags).toEqual(["theirs"]);
  // The check has the new tags too, and no difference remains.
  await agent.services.updateTtl("service:web", "passing", "");
  expect(await agent.catalogChecks()).toMatchObject([{ ServiceTags: ["theirs"] }]);
  const before = agent.server.store.lastIndex;
  await agent.platform.clock.run(120_000);
  expect(agent.server.store.lastIndex).toBe(before);
  agent.close();
});

test("deregisters a service whose check is critical for too long", async () => {
  const agent = localAgentUnderTest();
  const expiring = check({ TTL: 10 * SECOND, DeregisterCriticalServiceAfter: 90 * SECOND });
  await agent.services.registerService(service({ Name: "web", Check: expiring }), API);
  await agent.platform.clock.run(60_000);
  expect(await agent.catalog("web")).toHaveLength(1);
  await agent.platform.clock.run(61_000);
  expect(await agent.catalog("web")).toEqual([]);
  expect(agent.state.checks.size).toBe(0);
  agent.close();
});

test("maintenance mode adds one critical check, keeps the first reason, and removes the check when disabled", async () => {
  const agent = localAgentUnderTest();
  await agent.services.registerService(service({ Name: "web" }), API);
  await agent.services.setServiceMaintenance("web", { enable: true, reason: "because", token: "" });
  await agent.services.setServiceMaintenance("web", { enable: true, reason: "another", token: "" });
  expect(await agent.catalogChecks()).toMatchObject([
    {
      CheckID: "_service_maintenance:web",
      Name: "Service Maintenance Mode",
      Status: "critical",
      Notes: "because",
      ServiceID: "web",
      Type: "maintenance",
    },
  ]);
  await agent.services.setServiceMaintenance("web", { enable: false, reason: "", token: "" });
  expect(await agent.catalogChecks()).toEqual([]);
  await expect(
    agent.services.setServiceMaintenance("ghost", { enable: true, reason: "", token: "" }),
  ).rejects.toThrow('No service registered with ID "ghost"');
  agent.close();
});

test.each([
  [service({}), "Missing service name"],
  [service({ Name: "w", Address: "0.0.0.0" }), "Invalid service address"],
  [
    service({ Name: "w", Weights: { Passing: 0, Warning: 1 } }),
    "Invalid Weights: Passing must be greater than 0",
  ],
  [
    service({ Name: "w", Meta: { "a b": "c" } }),
    "Invalid Service Meta: Couldn't load metadata pair ('a b', 'c'): Key contains invalid characters",
  ],
  [
    service({ Name: "w", Check: check({ HTTP: "http://x/" }) }),
    "Invalid check: Interval must be > 0 for Script, HTTP, H2PING, TCP, UDP or OSService checks",
  ],
  [
    service({ Name: "w", Check: check({ TTL: SECOND, Status: "fine" }) }),
    "Status for checks must 'passing', 'warning', 'critical'",
  ],
  [
    service({ Name: "w", TaggedAddresses: { lan_ipv4: { Address: "::1", Port: 1 } } }),
    'Service tagged address "lan_ipv4" must be a valid ipv4 address',
  ],
  [
    service({ Name: "w", Check: check({ ScriptArgs: ["/bin/true"], Interval: SECOND }) }),
    "Scripts are disabled on this agent from remote calls; to enable, configure 'enable_script_checks' to true",
  ],
])("rejects an invalid definition (%#)", async (definition, message) => {
  const agent = localAgentUnderTest();
  await expect(agent.services.registerService(definition, API)).rejects.toThrow(message);
  expect(agent.state.services.size).toBe(0);
  agent.close();
});

test("confirms a status from before a restart within a second, also if the check is registered again", async () => {
  const agent = localAgentUnderTest();
  const probe = check({ Name: "probe", TCP: "127.0.0.1:1", Interval: MINUTE, StartPeriod: MINUTE });
  const status = () => agent.state.checks.get("probe")?.check.Status;
  {
    using _paused = agent.antiEntropy.pause();
    await agent.services.registerCheck(probe, "api");
    const checks = [...agent.state.checks.values()];
    agent.runners.resume(checks.map((entry) => ({ ...entry.check, Status: "passing" })));
    await agent.services.registerCheck(probe, "api");
  }
  expect(status()).toBe("passing");
  await agent.platform.clock.run(1100);
  expect(status()).toBe("critical");
  agent.close();
});

test("rejects a TTL update of a check without a TTL", async () => {
  const agent = localAgentUnderTest();
  await expect(agent.services.updateTtl("ghost", "passing", "")).rejects.toThrow(
    'CheckID "ghost" does not have associated TTL',
  );
  agent.close();
});

test("a reload keeps unchanged checks running, and restarts changed ones", async () => {
  const agent = localAgentUnderTest();
  const probe = (note: string) => check({ Name: "probe", TTL: 10 * SECOND, Notes: note });
  const configured = (note: string, tags: readonly string[]) => ({
    services: [service({ Name: "web", Tags: tags, Check: check({ TTL: 10 * SECOND }) })],
    checks: [probe(note)],
  });
  const reload = (note: string, tags: readonly string[]): Promise<void> =>
    registerConfigured(agent.services, agent.state, configured(note, tags));
  const output = (id: string): string => agent.state.checks.get(id)?.check.Output ?? "";
  await reload("one", ["a"]);
  const before = { ...agent.state.checks.get("probe") };

  await agent.platform.clock.run(6_000);
  await reload("one", ["a"]);
  expect(agent.state.checks.get("probe")).toEqual(before);
  expect([agent.state.unsyncedServices.size, agent.state.unsyncedChecks.size]).toEqual([0, 0]);

  // New tags change the check's record, but do not restart its TTL.
  await reload("two", ["b"]);
  expect(agent.state.checks.get("service:web")?.check.ServiceTags).toEqual(["b"]);
  expect(agent.state.checks.get("probe")?.check.Notes).toBe("two");
  await agent.platform.clock.run(4_000);
  expect([output("service:web"), output("probe")]).toEqual(["TTL expired", ""]);
  await agent.platform.clock.run(6_000);
  expect(output("probe")).toBe("TTL expired");
  agent.close();
});

test("a reload keeps a service's separately configured checks and those of the API, and removes others", async () => {
  const agent = localAgentUnderTest();
  const separate = check({ Name: "config", ServiceID: "web", TTL: MINUTE });
  const reload = (inside: CheckDefinition | null): Promise<void> =>
    registerConfigured(agent.services, agent.state, {
      services: [service({ Name: "web", Check: inside })],
      checks: [separate],
    });
  await reload(check({ TTL: MINUTE }));
  await agent.services.registerCheck({ ...separate, Name: "of the API" }, "api");
  await agent.services.updateTtl("config", "passing", "fine");
  await agent.services.updateTtl("of the API", "passing", "fine, too");
  const before = agent.server.store.lastIndex;
  await reload(check({ TTL: MINUTE }));
  expect(agent.server.store.lastIndex).toBe(before);
  await reload(null);
  expect(await agent.catalogChecks()).toMatchObject([
    { CheckID: "config", Status: "passing", Output: "fine" },
    { CheckID: "of the API", Status: "passing", Output: "fine, too" },
  ]);
  agent.close();
});

/** Returns the highest number of instances that the catalog has had without a check. */
function watchUnchecked({
  server: { store },
}: ReturnType<typeof localAgentUnderTest>): () => number {
  let countMax = 0;
  const applied = (): boolean => {
    const view = store.view();
    const unchecked = view.services().filter((instance) => view.checksOf(instance).length === 0);
    countMax = Math.max(countMax, unchecked.length);
    return false;
  };
  store.observe({ applied, restored: () => {} });
  return () => countMax;
}

test("a service that is registered or deregistered during a sync is never in the catalog without its check", async () => {
  const agent = localAgentUnderTest();
  const {
    services,
    platform: { clock },
  } = agent;
  agent.server.others.commitMs = 10;
  const uncheckedMax = watchUnchecked(agent);
  const ids = Array.from({ length: 10 }, (_, at) => `web${at}`);
  for (const ID of ids) {
    void services.registerService({ ...web, ID }, API);
    await clock.run(7);
  }
  await clock.run(100);
  expect(await agent.catalogChecks()).toHaveLength(10);
  for (const id of ids) {
    void services.deregisterService(id);
    await clock.run(7);
  }
  await clock.run(100);
  expect(await agent.catalog("web")).toEqual([]);
  expect(uncheckedMax()).toBe(0);
  agent.close();
});

test("writes the new checks of a service before it removes those that they replace", async () => {
  const agent = localAgentUnderTest();
  const uncheckedMax = watchUnchecked(agent);
  const replace = async (CheckID: string): Promise<void> => {
    const Check = check({ CheckID, TTL: MINUTE });
    await agent.services.registerService(
      { ...web, Check },
      { ...API, replaceExistingChecks: true },
    );
    expect(await agent.catalogChecks()).toMatchObject([{ CheckID }]);
  };
  await replace("a");
  await replace("b");
  await replace("B");
  expect(uncheckedMax()).toBe(0);
  agent.close();
});

test("writes a check with a token of its own while its service keeps changing", async () => {
  const agent = localAgentUnderTest();
  const register = (Port: number) =>
    agent.services.registerService(service({ Name: "web", Token: "owner", Port }), API);
  await register(1);
  await agent.services.registerCheck(
    check({ Name: "c", TTL: MINUTE, ServiceID: "web", Status: "passing", Token: "operator" }),
    "api",
  );
  agent.server.others.commitMs = 10;
  for (let port = 2; port < 300; port += 1) {
    void register(port);
    if (port === 5) void agent.services.updateTtl("c", "critical", "");
    await agent.platform.clock.run(7);
  }
  expect(await agent.catalogChecks()).toMatchObject([{ Status: "critical" }]);
  agent.close();
});

test.each([
  [10, "disk full"],
  [10_000, "failing"],
])(
  "an alias whose token takes %i ms to resolve reports '%s' within seconds",
  async (delayMs, text) => {
    const resolve = () =>
      new Promise<never>((done) => {
        agent.platform.clock.after(delayMs, () =>
          done({ authorizer: { allows: () => true } } as never),
        );
      });
    const agent = localAgentUnderTest({ permissions: { resolve } as never });
    const {
      services,
      platform: { clock },
    } = agent;
    const register = (Name: string, Check: ReturnType<typeof check>) =>
      clock.until(services.registerService(service({ Name, Check }), API));
    await register("db", check({ TTL: 10 * MINUTE, Status: "passing" }));
    await register("web", check({ AliasService: "db" }));
    await clock.run(40_000);
    await services.updateTtl("service:db", "critical", "disk full");
    await clock.run(3000);
    expect((await agent.catalogChecks()).at(-1)).toMatchObject({
      ServiceID: "web",
      Status: "critical",
      Output: expect.stringContaining(text) as unknown,
    });
    agent.close();
  },
);

test("searches the spellings of a check's ID once for all that it removes", async () => {
  const agent = localAgentUnderTest();
  const spell = (bits: number): string =>
    Array.from({ length: 9 }, (_, at) => ((bits >> at) & 1 ? "A" : "a")).join("");
  using search = vi.spyOn(LocalState.prototype, "checksWithSameId");
  for (const first of [0, 256]) {
    const Checks = Array.from({ length: 256 }, (_, at) =>
      check({ CheckID: spell(first + at), TTL: MINUTE }),
    );
    const options = { origin: "config", replaceExistingChecks: true } as const;
    await agent.platform.clock.until(
      agent.services.registerService(service({ Name: "web", Checks }), options),
    );
  }
  expect(await agent.catalogChecks()).toHaveLength(1);
  expect(search.mock.calls.length).toBeLessThan(10);
  agent.close();
});

test("a service stays in the catalog when one whose ID differs only in case is deregistered", async () => {
  const agent = localAgentUnderTest();
  await agent.services.registerService({ ...web, ID: "Web" }, API);
  await agent.services.registerService({ ...web, ID: "web" }, { ...API, origin: "config" });
  await agent.services.deregisterService("Web");
  expect(await agent.catalog("web")).toMatchObject([{ ServiceID: "web" }]);
  expect(await agent.catalogChecks()).toMatchObject([{ CheckID: "service:web" }]);
  agent.close();
});

test("the API refuses a new check whose ID differs only in case from that of another", async () => {
  const agent = localAgentUnderTest();
  const ttl = (CheckID: string) => check({ CheckID, Name: CheckID, TTL: MINUTE });
  const register = (Name: string, ids: string[], options: RegisterServiceOptions = API) =>
    agent.services.registerService(service({ Name, Checks: ids.map(ttl) }), options);
  const replacing = { ...API, replaceExistingChecks: true };
  const refusal = 'Check ID "UP" differs only in case from "up"';
  await expect(register("web", ["up", "UP"])).rejects.toThrow(refusal);
  expect(await agent.catalog("web")).toEqual([]);
  await register("web", ["up"]);
  await expect(agent.services.registerCheck(ttl("UP"), "api")).rejects.toThrow(refusal);
  await expect(register("web", ["UP"])).rejects.toThrow(refusal);
  await expect(register("db", ["UP"], replacing)).rejects.toThrow(refusal);
  // A service can rename its own check.
  await register("web", ["UP"], replacing);
  expect(await agent.catalogChecks()).toMatchObject([{ CheckID: "UP" }]);
  // Pairs from the configuration or from an earlier version remain usable.
  await register("web", ["Up"], { ...API, origin: "config" });
  await agent.services.registerCheck({ ...ttl("uP"), ServiceID: "web" }, "api", { isLost: true });
  await register("web", ["UP", "Up", "uP"]);
  agent.close();
});

test("the catalog shows the interval and the timeout of a check", async () => {
  const agent = localAgentUnderTest();
  const tcp = check({
    CheckID: "a",
    Name: "a",
    TCP: "127.0.0.1:1",
    Interval: MINUTE,
    Timeout: SECOND,
  });
  await agent.services.registerCheck(tcp, "api");
  await agent.services.registerCheck(check({ Name: "b", TTL: MINUTE }), "api");
  await agent.services.registerService(web, API);
  const shown = (await agent.catalogChecks()).map(({ Interval, Timeout }) => [Interval, Timeout]);
  expect(shown).toEqual([
    ["1m0s", "1s"],
    ["0s", "0s"],
    ["", ""],
  ]);
  agent.close();
});
