// The exchange of usage between servers that call each other's handlers directly.
import { expect, test, vi } from "vitest";
import { testConfig } from "../../config/testkit.ts";
import { RollcallError } from "../../errors/index.ts";
import { testMemory } from "../../limits/testkit.ts";
import { DAY_MS, type UsageExchange } from "../../model/index.ts";
import { noLogger, withChecksum } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { knownServer, type PoolMember, type RemoteServer, type RpcPool } from "../../rpc/index.ts";
import { useOfToken } from "../../rpc/top/index.ts";
import { kvs } from "../endpoints/testkit.ts";
import { Store } from "../state/index.ts";
import { SAVE_INTERVAL_MS } from "./server-runs.ts";
import { ServerUsage } from "./server-usage.ts";

const FILE = "/data/usage.jsonl";
const QUERY = {
  Datacenter: "",
  Question: "key",
  Name: "k",
  Kinds: null,
  PeriodMs: DAY_MS,
} as const;

type Options = ConstructorParameters<typeof ServerUsage>[0];

/** A cluster whose store has the key `k`. */
function createCluster() {
  const shared = simPlatform({ seed: 1 });
  const { clock } = shared;
  const store = new Store();
  store.apply(1, kvs("set", "k"));
  const members = new Map<string, PoolMember>();
  const running = new Map<string, ServerUsage>();
  /** The next calls fail with these errors. */
  const errors: Error[] = [];

  const call = async ({ name }: RemoteServer, method: string, args: UsageExchange) => {
    const server = running.get(name);
    if (server === undefined || errors.length > 0) throw errors.shift() ?? new Error("EOF");
    return method === "Internal.ExchangeUsage" ? server.exchange(args) : server.takeOver(args);
  };

  const gossip = (name: string, status: PoolMember["status"], isConsul = false): void => {
    const tags = {
      role: "consul",
      id: name,
      port: "8300",
      vsn: "2",
      build: "1.16.4",
      ...(!isConsul && { ft_pv: "1" }),
    };
    const member = {
      name,
      address: "10.0.0.1",
      status,
      tags,
      protocol: { current: 2, min: 2, max: 3 },
    };
    if (status === "left") members.delete(name);
    else members.set(name, member);
    for (const server of running.values()) server.memberChanged(member);
  };

  const start = async (name: string, options: Partial<Options> = {}, config = {}) => {
    const platform = options.platform ?? simPlatform({ seed: name, beside: shared });
    await platform.disk.makeDirectory("/data");
    const server = new ServerUsage({
      platform,
      logger: noLogger,
      memory: testMemory(),
      config: { ...testConfig, devMode: false, dataDir: "/data", nodeName: name, ...config },
      nodeId: name,
      store,
      rpc: { call } as RpcPool,
      tokens: undefined,
      serverToken: () => "",
      servers: () => [...members.values()].flatMap((member) => knownServer(member) ?? []),
      raftIds: () => [...members.keys()],
      hasState: () => true,
      hasLeft: () => !members.has(name),
      hasOtherDatacenters: () => false,
      readRemoteQueries: async () => [],
      ...options,
    });
    await clock.until(server.start());
    running.set(name, server);
    gossip(name, "alive");
    await clock.run(1);
    return {
      server,
      platform,
      readKey: () => server.recorder.end({ ...useOfToken(""), subjects: ["key k"] }),
      /** Resolves to the verdict on the key, and to the gaps of servers without their times. */
      report: async () => {
        const { Verdicts, Gaps } = await clock.until(server.report(QUERY));
        const gaps = Gaps?.filter((gap) => gap.startsWith("Server")) ?? [];
        return [Verdicts?.[0]?.Verdict, ...gaps.map((gap) => gap.replace(/ up to .*|\.$/, ""))];
      },
      stop: async () => {
        await clock.until(server[Symbol.asyncDispose]());
        running.delete(name);
      },
    };
  };
  return { clock, running, errors, gossip, start };
}

const DISABLED = { usage: { isEnabled: false } };

test("a report has the rows of other servers, also if an election has just replaced their token", async () => {
  const { start, errors } = createCluster();
  const [s1, s2] = [await start("s1"), await start("s2")];
  s2.readKey();
  errors.push(new RollcallError("request/forbidden"));
  expect(await Promise.all([s1.report(), s1.report()])).toEqual([["used"], ["used"]]);
});

test.each([
  ["Rollcall", withChecksum("{}"), ["unused"]],
  ["Consul", Buffer.from("{}"), ["unknown", "Server s1 has recorded nothing"]],
])("judges the time between two runs if %s ran last", async (_, metadata, expected) => {
  const { start, clock } = createCluster();
  const { platform, stop } = await start("s1");
  await stop();
  await platform.disk.replace("/data/server_metadata.json", metadata);
  await clock.run(2 * DAY_MS);

  const restarted = await start("s1", { platform });
  expect(await restarted.report()).toEqual(expected);
  await clock.run(DAY_MS + 1000);
  expect(await restarted.report()).toEqual(["unused"]);
});

test("a server that restarts keeps its rows, and warns of a damaged file", async () => {
  using warn = vi.spyOn(noLogger, "warn");
  const { start } = createCluster();
  const { platform, readKey, stop } = await start("s1");
  readKey();
  await stop();
  const restarted = await start("s1", { platform });
  expect(await restarted.report()).toEqual(["used"]);

  await restarted.stop();
  await platform.disk.replace(FILE, Buffer.from("damaged"));
  expect(await (await start("s1", { platform })).report()).toEqual(["unknown"]);
  expect(warn.mock.calls).toMatchObject([
    [expect.stringContaining("Failed to read"), { path: FILE }],
  ]);
});

test("a server that cannot save its new run deletes the file, which would look complete", async () => {
  const { start } = createCluster();
  const { platform, stop } = await start("s1");
  await stop();
  vi.spyOn(platform.disk, "replace").mockRejectedValue(new Error("no space left"));
  await start("s1", { platform });
  expect(await platform.disk.read(FILE)).toBeUndefined();
});

test("a server that leaves hands its rows to the first server that takes them", async () => {
  const { start, gossip } = createCluster();
  const disabled = await start("s1", {}, DISABLED);
  const [s2, s3] = [await start("s2"), await start("s3")];
  s3.readKey();
  gossip("s3", "left");
  await s3.stop();
  expect(await s2.report()).toEqual(["used", "Server s1 has usage.enabled = false"]);
  await disabled.stop();
  expect(await disabled.platform.disk.read(FILE)).toBeUndefined();
});

test("refuses rows from a run that it does not know", async () => {
  const { server } = await createCluster().start("s1");
  const handOver = server.takeOver({ Datacenter: "", Question: "", Name: "guess", Table: "" });
  await expect(handOver).rejects.toThrow("Only a server can hand over");
});

test("a new server copies the rows of the others, and repeats a call that has failed", async () => {
  const { clock, start, errors, running, gossip } = createCluster();
  (await start("s1", {}, { devMode: true })).readKey();
  errors.push(new Error("EOF"), new Error("EOF"));
  const s2 = await start("s2");
  await clock.run(SAVE_INTERVAL_MS);

  running.delete("s1");
  gossip("s1", "failed");
  expect(await s2.report()).toEqual(["used", "Server s1 is not responding"]);
  gossip("s1", "left");
  expect(await s2.report()).toEqual(["used", "Server s1 has lost records"]);
});

test("a server that runs Consul is a gap, also after it has left", async () => {
  const { clock, start, gossip } = createCluster();
  const { report } = await start("s1");
  gossip("s2", "alive", true);
  await clock.run(1);
  expect(await report()).toContain("Server s2 runs Consul");
  gossip("s2", "left", true);
  expect(await report()).toContain("Server s2 has recorded nothing");
});

test("reports a server without state, and one that only Raft knows", async () => {
  const { report } = await createCluster().start("s1", {
    hasState: () => false,
    raftIds: () => ["s1", "s2"],
  });
  expect(await report()).toEqual([
    "unknown",
    "Server s1 has no state yet",
    "Server s2 is not in the gossip pool",
  ]);
});

test.each([-61_000, 61_000])("reports a server whose clock differs by %i ms", async (offsetMs) => {
  const { start } = createCluster();
  const [s1, s2] = [await start("s1"), await start("s2", { platform: simPlatform({ seed: 2 }) })];
  vi.spyOn(s2.platform.clock, "wallMs").mockReturnValue(s1.platform.clock.wallMs() + offsetMs);
  expect(await s1.report()).toContain("Server s2 has a clock that differs by more than a minute");
});

test("a server that had left before this one saw it is no gap, but one that has failed is", async () => {
  const { clock, start, gossip } = createCluster();
  const { report } = await start("s1");
  gossip("s2", "left");
  gossip("s3", "failed");
  await clock.run(1);
  expect(await report()).toEqual(["unknown", "Server s3 is not responding"]);
});

test.for(["stops", "leaves and joins again", "returns with an empty disk"])(
  "a server that %s is a gap if it may have run without telling the others",
  async (event) => {
    const { clock, start, gossip } = createCluster();
    const [s1, s2] = [await start("s1"), await start("s2")];
    if (event === "leaves and joins again") gossip("s2", "left");
    await s2.stop();
    await clock.run(1000);
    // The server starts again and receives calls, but none of its own calls gets through.
    gossip("s2", "alive");
    gossip("s2", "failed");
    if (event === "returns with an empty disk") await start("s2");
    else gossip("s2", "left");
    expect(await s1.report()).toEqual(["unknown", "Server s2 may have restarted and lost records"]);
  },
);
