/** Registrations across restarts, on a simulated disk. */
import { readFileSync } from "node:fs";
import { expect, test, vi } from "vitest";
import { HOUR, MINUTE, SECOND } from "../../encoding/go/index.ts";
import { noLogger, pause } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { startCpuTimer } from "../../platform/testkit.ts";
import {
  check,
  CHECKS,
  DATA_DIR,
  listFiles,
  writeFile,
  service,
  SERVICES,
  startRegistrations,
  readText,
} from "../testkit.ts";
import { LocalState } from "./local-state.ts";
import { fileNameOf } from "./registration-codec.ts";
import { openRegistrationStore } from "./disk-registration-store.ts";

const API = { origin: "api", replaceExistingChecks: false } as const;

const web = service({
  ID: "web1",
  Name: "web",
  Tags: ["a"],
  Port: 80,
  Address: "10.0.0.1",
  Meta: { a: "b" },
  Checks: [
    check({ HTTP: "http://127.0.0.1:1/", Interval: 10 * SECOND, Header: { X: ["1"] } }),
    check({ TTL: 60 * SECOND, Notes: "n", DeregisterCriticalServiceAfter: 2 * HOUR }),
  ],
});

/** Returns the contents of recorded files, by their paths in the data directory. */
const readRecordedFiles = (name: string) =>
  JSON.parse(readFileSync(new URL(`../testdata/${name}`, import.meta.url), "utf8")) as Readonly<
    Record<string, string>
  >;
const recorded = readRecordedFiles("consul-data-dir.json");

test("writes the content of the files of Consul 1.8.7, with the additions of later versions", async () => {
  const machine = simPlatform({ seed: 1 });
  const agent = await startRegistrations(machine);
  await agent.services.registerService(web, API);
  await agent.services.registerCheck(check({ Name: "mem", TTL: 10 * MINUTE }), "api");
  await agent.services.setNodeMaintenance({ enable: true, reason: "r", token: "" });
  await agent.services.setServiceMaintenance("web1", { enable: true, reason: "", token: "" });
  for (const [path, text] of Object.entries(recorded)) {
    if (path.startsWith("checks/state/")) continue;
    const id = /"(?:Check)?ID":"([^"]+)"/.exec(text)?.[1] ?? "";
    const ours = await readText(machine, `${DATA_DIR}/${path.replace(/\w+$/, fileNameOf(id))}`);
    // The differences: the checksum, the list of checks, the interval and the timeout of a check,
    // and that a check inside a service has its assigned ID and name.
    const normal = ours
      .trimEnd()
      .replace(/"Interval":"[^"]*","Timeout":"[^"]*",/, "")
      .replace(/,"Checks":\[[^\]]*\]\}$/, "}")
      .replace(/"ChkType":\{"CheckID":"[^"]*"/, '"ChkType":{"CheckID":""')
      .replace(/("ChkType":\{"CheckID":"","Name":)"Service 'web' check"/, '$1""')
      .replace('"Node":"n1"', '"Node":"x"');
    expect(normal, path).toBe(text);
  }
  expect(await listFiles(machine, SERVICES)).toHaveLength(1);
  expect(await listFiles(machine, CHECKS)).toHaveLength(5);
  await agent.stop();
});

test("adds the default tagged addresses that Consul omits in the file of a proxy", async () => {
  const machine = simPlatform({ seed: 1 });
  const Service = { Kind: "mesh-gateway", ID: "a", Service: "a", Address: "10.0.0.1", Port: 443 };
  await writeFile(machine, `${SERVICES}/${fileNameOf("a")}`, JSON.stringify({ Service }));
  const agent = await startRegistrations(machine);
  const own = { Address: "10.0.0.1", Port: 443 };
  expect(agent.state.services.get("a")?.service.TaggedAddresses).toEqual({
    lan_ipv4: own,
    wan_ipv4: own,
  });
  await agent.stop();
});

test("restores the files of Consul 1.8.7, including valid TTL states", async () => {
  const machine = simPlatform({ seed: 1 });
  for (const [path, text] of Object.entries(recorded)) {
    const expiresS = Math.floor(machine.clock.wallMs() / 1_000) + 5;
    await writeFile(
      machine,
      `${DATA_DIR}/${path}`,
      text.replace(/"Expires":\d+/, `"Expires":${expiresS}`),
    );
  }
  const agent = await startRegistrations(machine);
  expect(agent.errors).toEqual([]);
  expect(agent.state.services.get("web1")).toMatchObject({
    origin: "api",
    service: { Service: "web", Tags: ["a"], Port: 80, Meta: { a: "b" } },
  });
  const checks = [...agent.state.checks.values()].map(
    ({ check: { CheckID, Type, Status, Output, Notes } }) =>
      `${CheckID} ${Type} ${Status} ${Output || Notes.slice(0, 16)}`.trim(),
  );
  expect(checks.sort()).toEqual([
    "_node_maintenance maintenance critical r",
    "_service_maintenance:web1 maintenance critical Maintenance mode",
    "mem ttl passing hello",
    "service:web1:1 http critical",
    "service:web1:2 ttl critical n",
  ]);
  expect(agent.runners.counts).toEqual({ checks: 3, ttlChecks: 2, monitors: 1 });
  await agent.stop();
});

test("a restart restores all registrations of the API", async () => {
  const machine = simPlatform({ seed: 1 });
  const first = await startRegistrations(machine);
  await first.services.registerService(web, API);
  await first.services.registerService(
    service({ Name: "gone", Check: check({ TTL: SECOND }) }),
    API,
  );
  await first.services.updateTtl("service:web1:2", "warning", "hum");
  await first.services.updateTtl("service:gone", "passing", "up");
  await first.services.deregisterService("gone");
  const registered = first.state.services.get("web1")?.service;
  await first.stop();

  const second = await startRegistrations(machine);
  expect([...second.state.services.keys()]).toEqual(["web1"]);
  expect(second.state.services.get("web1")?.service).toEqual(registered);
  expect(second.state.checks.get("service:web1:1")?.check).toMatchObject({ Status: "critical" });
  expect(second.state.checks.get("service:web1:2")?.check).toMatchObject({
    Status: "warning",
    Output: "hum",
    ServiceTags: ["a"],
  });
  expect(second.state.checks.get("service:web1:2")?.deregisterAfterMs).toBe(7_200_000);
  expect(await listFiles(machine, `${CHECKS}/state`)).toEqual([fileNameOf("service:web1:2")]);
  await second.services.deregisterService("web1");
  for (const directory of [SERVICES, CHECKS, `${CHECKS}/state`]) {
    expect(await listFiles(machine, directory)).toEqual([]);
  }
  await second.stop();
});

test("restores and replaces the files that Rollcall 1.3 wrote for Consul 1.8", async () => {
  const machine = simPlatform({ seed: 1 });
  const refined = check({
    Name: "refined",
    HTTP: "https://127.0.0.1:1/",
    Interval: SECOND,
    TLSServerName: "web",
    DisableRedirects: true,
    FailuresBeforeWarning: 1,
    FailuresBeforeCritical: 2,
    StartPeriod: MINUTE,
    InitialDelay: SECOND,
  });
  const ping = check({
    Name: "ping",
    H2PING: "127.0.0.1:1",
    H2PingUseTLS: false,
    Interval: SECOND,
    TLSServerName: "web",
  });
  const expires = `"Expires":${Math.floor(machine.clock.wallMs() / 1_000) + 60}`;
  for (const [path, text] of Object.entries(readRecordedFiles("rollcall-1.3-old-files.json"))) {
    // The checksum at the end of a file would not match another time.
    const isState = path.startsWith("checks/state/");
    const content = isState ? text.trimEnd().replace(/"Expires":\d+/, expires) : text;
    await writeFile(machine, `${DATA_DIR}/${path}`, content);
  }

  // The first start converts the files to the current format, and the second reads those.
  for (let start = 0; start < 2; start += 1) {
    const next = await startRegistrations(machine);
    for (const definition of [refined, ping]) {
      const id = definition.Name;
      expect(next.state.checks.get(id)?.definition).toEqual({ ...definition, CheckID: id });
    }
    expect(
      next.state
        .checksOfService("web")
        .map(({ check: one }) => `${one.CheckID} ${one.Status}`)
        .toSorted(),
    ).toEqual(["_service_maintenance:web critical", "service:web warning"]);
    expect(next.errors).toEqual([]);
    await next.stop();
    expect(await listFiles(machine, SERVICES)).toEqual([fileNameOf("web")]);
  }
  const converted = await readText(machine, `${CHECKS}/${fileNameOf("refined")}`);
  expect((JSON.parse(converted) as { readonly Refined: object }).Refined).toEqual({
    StartPeriod: MINUTE,
    InitialDelay: SECOND,
  });
});

test(
  "a restart restores thousands of checks of a service in linear time",
  { tags: "ci" },
  async () => {
    const machine = simPlatform({ seed: 1 });
    const count = 4000;
    const Checks = Array.from({ length: count }, () => check({ TTL: HOUR }));
    const before = await startRegistrations(machine);
    await machine.clock.until(before.services.registerService(service({ Name: "a", Checks }), API));
    await before.stop();
    const cpuSeconds = startCpuTimer();
    const after = await machine.clock.until(startRegistrations(machine));
    expect(cpuSeconds()).toBeLessThan(15);
    expect(after.state.checks.size).toBe(count);
    await after.stop();
  },
);

test("an expired TTL state is deleted, and the check is critical", async () => {
  const machine = simPlatform({ seed: 1 });
  const first = await startRegistrations(machine);
  await first.services.registerCheck(check({ Name: "mem", TTL: 10 * SECOND }), "api");
  await first.services.updateTtl("mem", "passing", "fine");
  await first.stop();
  await machine.clock.run(10_000);
  const second = await startRegistrations(machine);
  expect(second.state.checks.get("mem")?.check).toMatchObject({ Status: "critical", Output: "" });
  expect(await listFiles(machine, `${CHECKS}/state`)).toEqual([]);
  await second.stop();
});

test("a TTL check that was registered as passing keeps that status for the rest of its TTL", async () => {
  const machine = simPlatform({ seed: 1 });
  const first = await startRegistrations(machine);
  const Check = check({ TTL: 10 * SECOND, Status: "passing" });
  await first.services.registerService(service({ Name: "web", Check }), API);
  await first.services.registerCheck({ ...Check, Name: "mem" }, "api");
  await first.stop();
  for (const status of ["passing", "passing", "critical"]) {
    await machine.clock.run(4000);
    const next = await startRegistrations(machine);
    const statuses = [...next.state.checks.values()].map((entry) => entry.check.Status);
    expect(statuses).toEqual([status, status]);
    await next.stop();
  }
});

test("the configuration replaces a registration with the same ID, and its file is deleted", async () => {
  const machine = simPlatform({ seed: 1 });
  const first = await startRegistrations(machine);
  await first.services.registerService(service({ Name: "web", Port: 1 }), API);
  await first.services.registerService(service({ Name: "api", Port: 2 }), API);
  await first.services.registerCheck(check({ Name: "mem", TTL: MINUTE, Notes: "api" }), "api");
  await first.stop();

  const configured = {
    services: [service({ Name: "web", Port: 10 })],
    checks: [
      check({ Name: "mem", TTL: MINUTE, Notes: "file" }),
      check({ Name: "of-api", TTL: MINUTE, ServiceID: "api" }),
    ],
  };
  const second = await startRegistrations(machine, { configured });
  expect(second.state.services.get("web")).toMatchObject({
    origin: "config",
    service: { Port: 10 },
  });
  expect(second.state.checks.get("mem")?.check.Notes).toBe("file");
  expect(second.state.checks.get("of-api")?.check.ServiceName).toBe("api");
  expect(await listFiles(machine, SERVICES)).toEqual([fileNameOf("api")]);
  expect(await listFiles(machine, CHECKS)).toEqual([]);
  await second.services.updateTtl("mem", "passing", "registered");
  await second.stop();

  // The TTL state of a configured check is restored too.
  const third = await startRegistrations(machine, { configured });
  expect(third.state.checks.get("mem")?.check).toMatchObject({
    Status: "passing",
    Output: "registered",
  });
  await third.stop();
});

test.each<[string, string, string, RegExp]>([
  ["truncated JSON", SERVICES, '{"Token":"","Service":{"ID":"we', /unexpected/i],
  ["binary data", CHECKS, "\u0000\u0001", /invalid character/],
  ["an empty file", SERVICES, "", /unexpected|EOF/],
  ["another type", SERVICES, '{"Service":[]}', /cannot unmarshal/],
  ["a service without a name", SERVICES, '{"Service":{"ID":"web"}}', /no ID or name/],
  ["a check that has no type", CHECKS, '{"Check":{"CheckID":"c"},"ChkType":{}}', /TTL must be > 0/],
  [
    "a check of a missing service",
    CHECKS,
    '{"Check":{"CheckID":"c","ServiceID":"no"},"ChkType":{"TTL":1000000000}}',
    /ServiceID \\"no\\" does not exist/,
  ],
  [
    "a script that is no longer allowed",
    CHECKS,
    '{"Check":{"CheckID":"c"},"ChkType":{"ScriptArgs":["a"],"Interval":1000000000}}',
    /Scripts are disabled/,
  ],
  ["an invalid state", `${CHECKS}/state`, '{"CheckID":"c","Status":"any"}', /invalid status/],
])(
  "%s is logged and moved to broken/, and the agent starts",
  async (_what, directory, text, problem) => {
    const machine = simPlatform({ seed: 1 });
    const first = await startRegistrations(machine);
    await first.services.registerService(service({ Name: "good" }), API);
    await first.stop();
    await writeFile(machine, `${directory}/x1`, text);

    const second = await startRegistrations(machine);
    expect([...second.state.services.keys()]).toEqual(["good"]);
    expect(second.state.checks.size).toBe(0);
    expect(second.errors).toEqual([expect.stringMatching(problem)]);
    expect(await listFiles(machine, directory)).not.toContain("x1");
    expect(await readText(machine, `${directory}/broken/x1`)).toBe(text);
    await second.stop();

    const third = await startRegistrations(machine);
    expect(third.errors).toEqual([]);
    await third.stop();
  },
);

test("accepts a registration again after its invalid file was moved", async () => {
  const machine = simPlatform({ seed: 1 });
  const script = check({ Name: "c", ScriptArgs: ["a"], Interval: SECOND });
  const first = await startRegistrations(machine, { scripts: true });
  await first.services.registerCheck(script, "api");
  await first.stop();
  const second = await startRegistrations(machine);
  expect(second.state.checks.get("c")?.check).toMatchObject({ Type: "ttl", Status: "critical" });
  await second.stop();
  const third = await startRegistrations(machine, { scripts: true });
  await third.services.registerCheck(script, "api");
  expect(await readText(machine, `${CHECKS}/${fileNameOf("c")}`)).toContain('"ScriptArgs":["a"]');
  await third.stop();
});

test("renames files that have the names of another format", async () => {
  const machine = simPlatform({ seed: 1 });
  const first = await startRegistrations(machine);
  await first.services.registerService(service({ Name: "web" }), API);
  await first.services.registerCheck(check({ Name: "mem", TTL: MINUTE }), "api");
  await first.services.updateTtl("mem", "passing", "fine");
  await first.stop();
  for (const [directory, id] of [
    [SERVICES, "web"],
    [CHECKS, "mem"],
    [`${CHECKS}/state`, "mem"],
  ] as const) {
    const path = `${directory}/${fileNameOf(id)}`;
    await writeFile(machine, `${directory}/md5-of-${id}`, await readText(machine, path));
    await machine.disk.remove(path);
  }
  const second = await startRegistrations(machine);
  expect(second.errors).toEqual([]);
  expect(second.state.services.has("web")).toBe(true);
  expect(second.state.checks.get("mem")?.check.Status).toBe("passing");
  await second.stop();
  expect(await listFiles(machine, SERVICES)).toEqual([fileNameOf("web")]);
  expect(await listFiles(machine, CHECKS)).toEqual([fileNameOf("mem")]);
  expect(await listFiles(machine, `${CHECKS}/state`)).toEqual([fileNameOf("mem")]);
});

test("a registration fails while the disk is full, and succeeds afterwards", async () => {
  const machine = simPlatform({ seed: 1 });
  const agent = await startRegistrations(machine);
  machine.disk.capacityBytes = 10;
  await expect(agent.services.registerService(web, API)).rejects.toMatchObject({
    code: "disk/failed",
    message: expect.stringContaining("no space left on device") as string,
  });
  machine.disk.capacityBytes = Number.POSITIVE_INFINITY;
  await agent.services.registerService(web, API);
  expect(await listFiles(machine, SERVICES)).toEqual([fileNameOf("web1")]);
  await agent.stop();
});

test("stores nothing without a data directory", async () => {
  const machine = simPlatform({ seed: 1 });
  const state = new LocalState(machine.clock);
  const store = await openRegistrationStore({
    platform: machine,
    logger: noLogger,
    state,
    dataDir: "",
  });
  await store.save({ services: ["a"], checks: ["b"] });
  expect(await machine.disk.list("/")).toEqual([]);
});

const NEVER = new AbortController().signal;

test("stores a new status of a TTL check before it confirms the update", async () => {
  const machine = simPlatform({ seed: 1 });
  const { clock, disk } = machine;
  const agent = await startRegistrations(machine);
  await agent.services.registerCheck(check({ Name: "mem", TTL: MINUTE }), "api");
  const replace = disk.replace.bind(disk);
  vi.spyOn(disk, "replace").mockImplementation((...args) =>
    pause(clock, 1000, NEVER).then(() => replace(...args)),
  );
  const stored = agent.services
    .updateTtl("mem", "warning", "")
    .then(() => readText(machine, `${CHECKS}/state/${fileNameOf("mem")}`));
  expect(await clock.until(stored)).toContain("warning");
  await agent.stop();
});

test("keeps the file of a check that is registered for another service while it is deregistered", async () => {
  const machine = simPlatform({ seed: 1 });
  const { clock, disk } = machine;
  const { services, stop } = await startRegistrations(machine);
  const registerFor = (ServiceID: string) =>
    services.registerCheck(check({ Name: "c", TTL: MINUTE, ServiceID }), "api");
  for (const Name of ["a", "b"]) await services.registerService(service({ Name }), API);
  await registerFor("a");
  const remove = disk.remove.bind(disk);
  vi.spyOn(disk, "remove").mockImplementationOnce((path) =>
    pause(clock, 1000, NEVER).then(() => remove(path)),
  );
  const removed = services.deregisterCheck("c");
  await clock.run(10);
  await clock.until(Promise.all([removed, registerFor("b")]));
  expect(await listFiles(machine, CHECKS)).toHaveLength(1);
  await services.deregisterCheck("c");
  expect(await listFiles(machine, CHECKS)).toEqual([]);
  await stop();
});

test("does not start with a configured check whose service was deregistered", async () => {
  const machine = simPlatform({ seed: 1 });
  const first = await startRegistrations(machine);
  await first.services.registerService(service({ Name: "web" }), API);
  await first.stop();
  const configured = {
    services: [],
    checks: [check({ Name: "c", TTL: MINUTE, ServiceID: "web" })],
  };
  const second = await startRegistrations(machine, { configured });
  await second.services.deregisterService("web");
  await second.stop();
  await expect(startRegistrations(machine, { configured })).rejects.toThrow(
    'ServiceID "web" does not exist',
  );
});

test("IDs with the same MD5 hash have their own files", async () => {
  const machine = simPlatform({ seed: 1 });
  const agent = await startRegistrations(machine);
  for (const letter of "AE") {
    const ID = `TEXTCOLLBYfGiJUETHQ4h${letter}cKSMd5zYpgqf1YRDhkmxHkhPWptrkoyz28wnI9V0aHeAuaKnak`;
    await agent.services.registerService(service({ Name: "web", ID }), API);
  }
  expect(await listFiles(machine, SERVICES)).toHaveLength(2);
  await agent.stop();
});

test("does not keep the status of a deregistered TTL check for a new one with its ID", async () => {
  const machine = simPlatform({ seed: 1 });
  const { clock, disk } = machine;
  const { services, stop } = await startRegistrations(machine);
  const register = () => services.registerCheck(check({ Name: "mem", TTL: MINUTE }), "api");
  await register();
  const replace = disk.replace.bind(disk);
  vi.spyOn(disk, "replace").mockImplementationOnce((...args) =>
    pause(clock, 1000, NEVER).then(() => replace(...args)),
  );
  const passed = services.updateTtl("mem", "passing", "");
  await clock.run(10);
  await clock.until(Promise.all([passed, services.deregisterCheck("mem"), register()]));
  expect(await listFiles(machine, `${CHECKS}/state`)).toEqual([]);
  await stop();
});

test("a restart does not extend the TTL of a check", async () => {
  const machine = simPlatform({ seed: 1 });
  const first = await startRegistrations(machine);
  await first.services.registerCheck(check({ Name: "mem", TTL: MINUTE }), "api");
  await first.services.updateTtl("mem", "passing", "fine");
  await first.stop();
  await machine.clock.run(40_000);
  const second = await startRegistrations(machine);
  const statusAfter = async (ms: number) => {
    await second.platform.clock.run(ms);
    return second.state.checks.get("mem")?.check.Status;
  };
  expect([await statusAfter(19_000), await statusAfter(1000)]).toEqual(["passing", "critical"]);
  await second.services.updateTtl("mem", "passing", "fine");
  expect([await statusAfter(59_000), await statusAfter(1000)]).toEqual(["passing", "critical"]);
  await second.stop();
});

test("a critical check replaces the check of a service whose file is lost", async () => {
  const machine = simPlatform({ seed: 1 });
  const first = await startRegistrations(machine);
  const Check = check({ CheckID: "custom", TTL: MINUTE, Status: "passing" });
  await first.services.registerService(service({ Name: "web", Check }), API);
  await first.stop();
  await machine.disk.remove(`${CHECKS}/${fileNameOf("custom")}`);
  const second = await startRegistrations(machine);
  expect(second.state.checksOfService("web")).toMatchObject([
    { check: { CheckID: "custom", Status: "critical" } },
  ]);
  await second.stop();
});
