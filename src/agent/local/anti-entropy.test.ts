/** Concurrent writes to the catalog, with a simulated clock. */
import { expect, test } from "vitest";
import { testConfig } from "../../config/testkit.ts";
import { RollcallError, type ErrorCode } from "../../errors/index.ts";
import {
  ZERO_CHECK,
  DEFAULT_SERVICE,
  type DeregisterRequest,
  type RegisterRequest,
} from "../../model/index.ts";
import { noLogger, type Platform } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import type { Delegate } from "../../rpc/index.ts";
import { LocalLookups } from "../../rpc/top/index.ts";
import { unknownOutcome } from "../../rpc/call-failure.ts";
import type { NodeInfo } from "../identity/node-info.ts";
import { NameConflict } from "../pools/name-conflict.ts";
import { AntiEntropy } from "./anti-entropy.ts";
import { markChecks, markServices } from "./catalog-differences.ts";
import { LocalState } from "./local-state.ts";

test("does not deregister its node because of a record with an empty ID", async () => {
  const { clock, scheduler } = simPlatform({ seed: 1 });
  const state = new LocalState(clock);
  await markServices(scheduler, state, { "": DEFAULT_SERVICE, old: DEFAULT_SERVICE }, new Map());
  await markChecks(scheduler, state, [{ ...ZERO_CHECK, ServiceID: "OLD" }], new Map());
  expect([...state.removedServices.keys(), ...state.removedChecks.keys()]).toEqual(["old"]);
});

// An unhandled rejection would end the process.
test("handles and retries a call that fails while an earlier one is pending", async () => {
  const platform = simPlatform({ seed: "anti-entropy" });
  const { clock } = platform;
  const state = new LocalState(clock);
  let isHealthy = false;
  const deregistered: string[] = [];
  const deregister = async ({ ServiceID }: DeregisterRequest): Promise<void> => {
    const delayMs = ServiceID === "slow" ? 5000 : 10;
    await new Promise<void>((resolve) => clock.after(delayMs, resolve));
    if (!isHealthy) throw new RollcallError("raft/no-leader");
    deregistered.push(ServiceID);
  };
  const antiEntropy = underTest(platform, emptyCatalog(deregister), state);
  const unhandled: unknown[] = [];
  const recordUnhandled = (error: unknown): void => void unhandled.push(error);
  process.on("unhandledRejection", recordUnhandled);
  try {
    for (const id of ["slow", "quick"]) state.removedServices.set(id, REMOVAL);
    await clock.until(antiEntropy.syncChanges());
    expect(state.removedServices.size).toBe(2);
    isHealthy = true;
    await clock.until(antiEntropy.syncChanges());
  } finally {
    process.off("unhandledRejection", recordUnhandled);
    antiEntropy[Symbol.dispose]();
  }
  expect(unhandled).toEqual([]);
  expect(deregistered).toEqual(expect.arrayContaining(["quick", "slow"]));
});

test.each([
  new RollcallError("request/refused", "rpc error making call: something new"),
  new RollcallError("request/too-large"),
  unknownOutcome(new Error("EOF")),
  new TypeError("a bug"),
])("writes all other records if one is refused, and retries it: %s", async (error) => {
  const platform = simPlatform({ seed: "anti-entropy" });
  const { clock } = platform;
  const state = new LocalState(clock);
  let refused = "bad";
  const written: string[] = [];
  const call = async (method: string, args: object): Promise<unknown> => {
    if (method === "Catalog.NodeServices") return SERVICE_AND_CHECK;
    if (method === "Health.NodeChecks") return SERVICE_AND_CHECK;
    const request = args as Partial<RegisterRequest & DeregisterRequest>;
    const service = request.Service?.ID ?? request.ServiceID ?? "";
    const id = service || (request.Checks?.[0]?.CheckID ?? request.CheckID ?? "");
    if (id.startsWith(refused)) throw error;
    written.push(`${method} ${id}`);
    return undefined;
  };
  using antiEntropy = underTest(platform, { call } as unknown as Delegate, state);
  const options = {
    token: "",
    origin: "api",
    definition: undefined,
    deregisterAfterMs: 0,
  } as const;
  for (const id of ["bad", "good"]) {
    state.removedServices.set(`${id} removed`, REMOVAL);
    state.removedChecks.set(`${id} removed`, REMOVAL);
    state.putService({ ...DEFAULT_SERVICE, ID: id, Service: id }, options);
    state.putCheck({ ...ZERO_CHECK, CheckID: id, Status: "passing" }, options);
  }
  await clock.until(antiEntropy.start());
  const good = [
    "Catalog.Deregister a",
    "Catalog.Deregister a",
    "Catalog.Deregister good removed",
    "Catalog.Deregister good removed",
    "Catalog.Register good",
    "Catalog.Register good",
  ];
  expect(written.toSorted()).toEqual(good);
  written.length = 0;
  state.updateCheck("good", "critical", "");
  await clock.until(antiEntropy.syncChanges());
  expect(written).toEqual(["Catalog.Register good"]);
  refused = "nothing";
  await clock.run(15_000);
  expect(written).toContain("Catalog.Register bad");
});

test("writes a change back to the values that a lagging server still returns", async () => {
  const platform = simPlatform({ seed: "anti-entropy" });
  const { clock } = platform;
  const state = new LocalState(clock);
  const options = {
    token: "",
    origin: "api",
    definition: undefined,
    deregisterAfterMs: 0,
  } as const;
  const service = { ...DEFAULT_SERVICE, ID: "web", Service: "web", Port: 1 };
  const check = { ...ZERO_CHECK, CheckID: "disk", Status: "critical" } as const;
  const NodeServices = { Node: { Node: "n1" }, Services: { web: service } };
  const written: unknown[] = [];
  let onRead = (): void => {};
  const call = async (method: string, args: Partial<RegisterRequest>): Promise<unknown> => {
    if (method === "Health.NodeChecks") onRead();
    if (method !== "Catalog.Register") return { value: { NodeServices, HealthChecks: [check] } };
    return written.push(args.Service?.Port ?? args.Checks?.[0]?.Status);
  };
  using antiEntropy = underTest(platform, { call } as unknown as Delegate, state);
  state.putService(service, options);
  state.putCheck(check, options);
  await clock.until(antiEntropy.start());
  state.putService({ ...service, Port: 2 }, options);
  state.updateCheck("disk", "passing", "");
  await clock.until(antiEntropy.syncChanges());

  onRead = () => {
    state.putService(service, options);
    state.updateCheck("disk", "critical", "");
  };
  await clock.run(150_000);
  expect(written.filter(Boolean)).toEqual([2, "passing", 1, "critical"]);
});

test("runs one sync at a time", async () => {
  const platform = simPlatform({ seed: "anti-entropy" });
  const { clock } = platform;
  const state = new LocalState(clock);
  let runningCount = 0;
  let maxRunningCount = 0;
  const countCall = async (method: string): Promise<unknown> => {
    const isWrite = method === "Catalog.Deregister";
    if (isWrite) runningCount += 1;
    else expect(runningCount, `${method} during another sync`).toBe(0);
    maxRunningCount = Math.max(maxRunningCount, runningCount);
    await new Promise<void>((resolve) => clock.after(1000, resolve));
    if (isWrite) runningCount -= 1;
    return EMPTY_CATALOG;
  };
  const delegate = { call: (method: string) => countCall(method) } as unknown as Delegate;
  using antiEntropy = underTest(platform, delegate, state);
  await clock.until(antiEntropy.syncChanges());
  state.removedServices.set("first", REMOVAL);
  const first = antiEntropy.syncChanges();
  await clock.run(100);
  state.removedServices.set("second", REMOVAL);
  const all = Promise.all([first, antiEntropy.syncChanges(), antiEntropy.start()]);
  await clock.until(all);
  expect(maxRunningCount).toBe(1);
});

test("end() completes the running call, and starts no other", async () => {
  const platform = simPlatform({ seed: "anti-entropy" });
  const { clock } = platform;
  const state = new LocalState(clock);
  const deregistered: string[] = [];
  const deregister = async (): Promise<void> => {
    await new Promise<void>((resolve) => clock.after(1000, resolve));
    deregistered.push("removed");
  };
  const antiEntropy = underTest(platform, emptyCatalog(deregister), state);
  state.removedServices.set("first", REMOVAL);
  void antiEntropy.syncChanges();
  await clock.run(100);
  await clock.until(antiEntropy.end());
  expect(deregistered).toEqual(["removed"]);
  state.removedServices.set("second", REMOVAL);
  await clock.until(antiEntropy.syncChanges());
  antiEntropy.serversChanged();
  await clock.run(600_000);
  expect(deregistered).toEqual(["removed"]);
});

test.each(["service", "check"] as const)(
  "retries a failed deregistration of a %s with its own token, then with the agent's",
  async (kind) => {
    const platform = simPlatform({ seed: "anti-entropy" });
    const { clock } = platform;
    const state = new LocalState(clock);
    const tokens: string[] = [];
    let failure: ErrorCode | undefined = "raft/no-leader";
    const call = async (method: string, args: object): Promise<unknown> => {
      if (method !== "Catalog.Deregister") return SERVICE_AND_CHECK;
      const { ServiceID, CheckID, Token } = args as DeregisterRequest & { readonly Token: string };
      if ((kind === "service" ? ServiceID : CheckID) !== "") tokens.push(Token);
      if (failure !== undefined) throw new RollcallError(failure);
      return undefined;
    };
    const delegate = { call } as unknown as Delegate;
    using antiEntropy = underTest(platform, delegate, state, () => NODE, "agent");
    const removed = kind === "service" ? state.removedServices : state.removedChecks;
    removed.set("a", { ...REMOVAL, token: "own" });
    // Each full sync finds the record in the catalog.
    await clock.until(antiEntropy.start());
    const tokensOfNextSync = async (): Promise<readonly string[]> => {
      tokens.length = 0;
      antiEntropy.serversChanged();
      await clock.run(10_000);
      return [...new Set(tokens)];
    };
    failure = "request/forbidden";
    expect(await tokensOfNextSync()).toEqual(["own", "agent", ""]);
    expect(await tokensOfNextSync()).toEqual(["own", "agent", ""]);
    failure = undefined;
    expect(await tokensOfNextSync()).toEqual(["own"]);
  },
);

test.each(["during", "after"])(
  "keeps nothing of a refused service that is removed %s its sync",
  async (when) => {
    const platform = simPlatform({ seed: "anti-entropy" });
    const { clock } = platform;
    const state = new LocalState(clock);
    const remove = (): void => {
      state.removeCheck("c");
      state.removeService("a");
    };
    const call = async (method: string, args: Partial<RegisterRequest>): Promise<unknown> => {
      if (method !== "Catalog.Register" || args.Service === null) return SERVICE_AND_CHECK;
      if (when === "during") remove();
      throw new RollcallError("request/forbidden");
    };
    using antiEntropy = underTest(platform, { call } as unknown as Delegate, state, () => NODE);
    await clock.until(antiEntropy.start());
    const { timerCount } = clock;
    const options = {
      token: "",
      origin: "api",
      definition: undefined,
      deregisterAfterMs: 0,
    } as const;
    state.putService({ ...DEFAULT_SERVICE, ID: "a", Service: "a" }, options);
    state.putCheck({ ...ZERO_CHECK, CheckID: "c", ServiceID: "a" }, options);
    await clock.until(antiEntropy.syncChanges());
    remove();
    await clock.until(antiEntropy.syncChanges());
    expect([...state.refusedServices, ...state.refusedChecks]).toEqual([]);
    expect(clock.timerCount).toBe(timerCount);
  },
);

test("a node that changes during its registration is registered again", async () => {
  const platform = simPlatform({ seed: "anti-entropy" });
  const { clock } = platform;
  const state = new LocalState(clock);
  const racks: unknown[] = [];
  const call = async (method: string, args: object): Promise<unknown> => {
    if (method !== "Catalog.Register") return EMPTY_CATALOG;
    await new Promise<void>((resolve) => clock.after(1000, resolve));
    const { NodeMeta, SkipNodeUpdate } = args as RegisterRequest;
    if (!SkipNodeUpdate) racks.push(NodeMeta?.["rack"]);
    return undefined;
  };
  let rack = "old";
  const node = () => ({ ...NODE, meta: { rack } });
  using antiEntropy = underTest(platform, { call } as unknown as Delegate, state, node);
  const first = antiEntropy.syncChanges();
  await clock.run(100);
  rack = "new";
  antiEntropy.nodeChanged();
  await clock.until(Promise.all([first, antiEntropy.syncChanges()]));
  await clock.until(antiEntropy.syncChanges());
  expect(racks).toEqual(["old", "new"]);
});

const NODE: NodeInfo = {
  id: "11111111-1111-4111-8111-111111111111",
  name: "n1",
  address: "127.0.0.1",
  datacenter: "dc1",
  taggedAddresses: {},
  meta: {},
  locality: null,
};
const REMOVAL = { token: "", serviceId: "" };
const EMPTY_CATALOG = { value: { NodeServices: null, HealthChecks: [] } };

const SERVICE_AND_CHECK = {
  value: {
    NodeServices: { Node: { Node: "n1" }, Services: { a: DEFAULT_SERVICE } },
    HealthChecks: [{ ...ZERO_CHECK, CheckID: "a" }],
  },
};

/** @param deregister called for each deregistration */
function emptyCatalog(deregister: (request: DeregisterRequest) => Promise<void>): Delegate {
  const call = async (method: string, args: unknown): Promise<unknown> =>
    method === "Catalog.Deregister" ? deregister(args as DeregisterRequest) : EMPTY_CATALOG;
  return { call } as unknown as Delegate;
}

function underTest(
  platform: Platform,
  delegate: Delegate,
  state: LocalState,
  node = () => NODE,
  agentToken = "",
): AntiEntropy {
  return new AntiEntropy({
    localLookups: new LocalLookups(),
    platform,
    logger: noLogger,
    delegate,
    state,
    config: () => ({
      tokens: { ...testConfig.tokens, agent: agentToken },
      checkOutputMaxSizeBytes: 4096,
      checkUpdateIntervalMs: 0,
      discardCheckOutput: false,
      enableLocalScriptChecks: false,
      enableRemoteScriptChecks: false,
      enableCentralServiceConfig: false,
      ports: testConfig.ports,
    }),
    node,
    configureProxies: async () => {},
    onCatalogChecks: () => {},
    memberCount: () => 1,
    describeToken: async () => ({}),
    nameConflict: new NameConflict(platform.clock, noLogger, node().name),
  });
}

test.each([
  ["request/refused", []],
  ["request/forbidden", ["web"]],
] as const)(
  "after the servers refuse the node with %s, the sync writes the services %j",
  async (code, expected) => {
    const platform = simPlatform({ seed: "anti-entropy" });
    const state = new LocalState(platform.clock);
    const written: string[] = [];
    const call = async (method: string, args: Partial<RegisterRequest>): Promise<unknown> => {
      if (method !== "Catalog.Register") return EMPTY_CATALOG;
      if (args.Service === null) throw new RollcallError(code);
      return written.push(args.Service?.ID ?? "");
    };
    using antiEntropy = underTest(
      platform,
      { call } as unknown as Delegate,
      state,
      () => NODE,
      "agent",
    );
    const options = {
      token: "",
      origin: "api",
      definition: undefined,
      deregisterAfterMs: 0,
    } as const;
    state.putService({ ...DEFAULT_SERVICE, ID: "web", Service: "web" }, options);
    await platform.clock.until(antiEntropy.start());
    expect(written).toEqual(expected);
    expect(antiEntropy.refusedCount).toBe(1);
  },
);

test("reports why it cannot read the catalog, until a full sync succeeds", async () => {
  const platform = simPlatform({ seed: "anti-entropy" });
  let error: Error | undefined = new RollcallError("request/forbidden");
  const call = async (method: string): Promise<unknown> => {
    if (method !== "Catalog.Register" && error !== undefined) throw error;
    return EMPTY_CATALOG;
  };
  using antiEntropy = underTest(
    platform,
    { call } as unknown as Delegate,
    new LocalState(platform.clock),
  );
  await platform.clock.until(antiEntropy.start());
  expect(antiEntropy.failure).toBe(error);
  error = undefined;
  await platform.clock.run(15_000);
  expect(antiEntropy.failure).toBeUndefined();
});
