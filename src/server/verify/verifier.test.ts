/**
 * Verdicts in clusters of any programs. test/sim/scenarios/replicas.test.ts has complete servers
 * that repair themselves.
 */
import { expect, test } from "vitest";
import { refused } from "../../errors/index.ts";
import type { ReplicaRequest } from "../../model/index.ts";
import { noLogger, type Clock, type Scheduler } from "../../platform/index.ts";
import { SimRandom } from "../../platform/sim/index.ts";
import type { ReplicaHooks } from "../../rpc/index.ts";
import { kvs, register } from "../endpoints/testkit.ts";
import { writeArchive } from "../snapshot/index.ts";
import { encodeSnapshot, Store } from "../state/index.ts";
import { Verifier } from "./verifier.ts";

/**
 * Pauses end at once, and sessions never expire. The compression of archives cannot run in virtual
 * time.
 */
const clock = {
  now: () => 0,
  after(delayMs: number, fire: () => void) {
    if (delayMs < 1000) queueMicrotask(fire);
    return { [Symbol.dispose]: () => {} };
  },
} as Clock;
const scheduler = { yield: () => Promise.resolve() } as unknown as Scheduler;

function snapshotOf(store: Store) {
  const { lastIndex: index } = store;
  const state = [
    ...encodeSnapshot({ tables: store.snapshot(), lastIndex: index, chunks: new Map() }),
  ];
  const Size = state.reduce((sum, { length }) => sum + length, 0);
  const head = { Version: 1, ID: "a", Index: index, Term: 1, Peers: "", Size };
  const meta = { ...head, Configuration: { Servers: [] }, ConfigurationIndex: 1 };
  const archive = writeArchive({ meta, state, nowMs: 0 });
  return { index, archive, knownLeader: true, lastContactMs: 0 };
}

/**
 * @param layout one word for each server, of which the first coordinates: `rollcall` or
 *   `consul`, with any of `+KEY` (an extra key), `/down`, `/nonvoter` and `/damaged`
 */
function createCluster(layout: string) {
  const marked: string[] = [];
  const logged: string[] = [];
  const sent: { readonly to: string; readonly method: string; request: ReplicaRequest }[] = [];
  const events = { beforeSnapshot: (): void => {} };
  const servers = layout.split(" ").map((word, at) => {
    const store = new Store();
    store.apply(1, kvs("set", "shared", {}));
    for (const [, key = ""] of word.matchAll(/\+(\w+)/g)) store.apply(1, kvs("set", key, {}));
    const name = `s${at + 1}`;
    const isVoter = !word.includes("/nonvoter");
    const runsConsul = word.startsWith("consul");
    return { id: name, name, address: name, isVoter, runsConsul, word, store };
  });
  const reach = ({ address }: { readonly address: string }) => {
    const server = servers.find((one) => one.address === address);
    if (server === undefined || server.word.includes("/down")) throw refused("no connection");
    return server;
  };
  const call = async (to: { address: string }, method: string, request: ReplicaRequest) => {
    const server = reach(to);
    sent.push({ to: server.name, method, request });
    const hook = method.replace("Replica.", "").toLowerCase() as keyof ReplicaHooks;
    return verifiers[servers.indexOf(server)]?.hooks[hook](request);
  };
  const verifiers: Verifier[] = servers.map(
    (self) =>
      new Verifier({
        clock,
        scheduler,
        random: new SimRandom(self.name),
        logger: { ...noLogger, error: (message) => void logged.push(message) },
        store: self.store,
        appliedIndex: () => self.store.lastIndex,
        condition: () =>
          self.word.includes("/damaged")
            ? { kind: "damaged", reason: "a checksum is wrong", hasState: false }
            : { kind: "current", reason: "", hasState: true },
        markDamaged: async () => void marked.push(self.name),
        self: () => self,
        otherServers: () => servers.filter((server) => server !== self),
        call,
        staleSnapshotOf: async (server) => {
          events.beforeSnapshot();
          return snapshotOf(reach(server).store);
        },
      }),
  );
  const coordinator = verifiers[0] as Verifier;
  const verify = async () => (await coordinator.verify("")).Servers ?? [];
  const verdicts = async (): Promise<string> =>
    (await verify()).map(({ Status, Verdict }) => Verdict || Status).join(" ");
  const stores = servers.map(({ store }) => store);
  return { stores, verifiers, coordinator, events, marked, logged, sent, verify, verdicts };
}

test.each([
  ["rollcall rollcall consul", "equal equal equal"],
  ["rollcall rollcall/down consul/down", "equal unknown unknown"],
  ["rollcall rollcall+a rollcall", "equal repairing equal"],
  ["rollcall+a rollcall rollcall", "repairing equal equal"],
  ["rollcall+a consul consul", "repairing equal equal"],
  ["rollcall+a rollcall consul", "repairing equal equal"],
  ["rollcall rollcall+a consul", "equal repairing equal"],
  ["rollcall consul+a consul", "equal replace equal"],
  ["rollcall+a rollcall+b rollcall rollcall consul", "repairing repairing equal equal equal"],
  ["rollcall+a rollcall rollcall/down", "no-majority no-majority unknown"],
  ["rollcall+a consul consul/down", "no-majority no-majority unknown"],
  ["rollcall rollcall+a rollcall+b", "no-majority no-majority no-majority"],
  ["rollcall consul+a+b consul+a+c", "no-majority no-majority no-majority"],
  ["rollcall rollcall+a", "no-majority no-majority"],
  ["rollcall rollcall+a rollcall/nonvoter", "no-majority no-majority no-majority"],
  ["rollcall+a/nonvoter rollcall+a/nonvoter consul", "repairing repairing equal"],
  ["rollcall rollcall+a/damaged rollcall", "equal unknown equal"],
  ["rollcall+a/damaged rollcall rollcall consul", "unknown equal equal unknown"],
])("names only servers that differ from a majority of all voters: %s", async (layout, expected) => {
  const { verdicts, marked, logged } = createCluster(layout);
  expect(await verdicts()).toBe(expected);
  const namesWith = (verdict: string): string[] =>
    expected.split(" ").flatMap((word, at) => (word === verdict ? `s${at + 1}` : []));
  expect(marked.toSorted()).toEqual(namesWith("repairing"));
  const erasing = logged.filter((line) => line.includes("empty data directory"));
  expect(erasing.length).toBe(namesWith("replace").length);
});

test("describes the difference of the coordinator from the side of the majority", async () => {
  expect(await createCluster("rollcall+a consul consul").verify()).toMatchObject([
    { Status: "different", ComparedWith: "s2", Table: "kv", Record: "a", Difference: "extra" },
    { Status: "equal", Record: "" },
    { Status: "equal", Record: "" },
  ]);
});

test("finds that Consul servers agree although their snapshots have different indexes", async () => {
  const { stores, events, verdicts } = createCluster("rollcall+k0300x consul consul");
  const put = (key: string): void => {
    for (const store of stores) store.apply(store.lastIndex + 1, kvs("set", key, {}));
  };
  for (let at = 0; at < 600; at += 1) put(`k${String(at).padStart(4, "0")}`);
  events.beforeSnapshot = () => put(`a${stores[0]?.lastIndex}`);
  expect(await verdicts()).toBe("repairing equal equal");
});

test("names no correct server if a write removes the difference before Consul is compared", async () => {
  const { stores, events, verdicts, marked } = createCluster("rollcall+a rollcall consul");
  const reap = { Datacenter: "", Op: "reap", ReapIndex: 100 } as const;
  events.beforeSnapshot = () => {
    for (const store of stores) {
      store.apply(store.lastIndex + 1, kvs("delete", "a", {}));
      store.apply(store.lastIndex + 1, { type: "Tombstone", body: reap });
    }
  };
  expect(await verdicts()).toBe("equal equal equal");
  expect(marked).toEqual([]);
});

test("names no server for the indexes of a node, which not all servers report", async () => {
  const { stores, verdicts } = createCluster("rollcall rollcall consul");
  for (const [at, store] of stores.entries()) {
    store.apply(at === 0 ? 2 : 3, register("n"));
    store.apply(4, kvs("set", "last", {}));
  }
  expect(await verdicts()).toBe("equal equal no-majority");
});

test("does not repeat a repair that has not removed the difference, also for another coordinator", async () => {
  const { stores, verifiers, coordinator, verdicts, marked } = createCluster(
    "rollcall rollcall+b rollcall",
  );
  expect(await verdicts()).toBe("equal repairing equal");
  expect(coordinator.isWrong("s2")).toBe(false);
  expect(await verdicts()).toBe("equal recurred equal");
  expect(coordinator.isWrong("s2")).toBe(true);
  await verifiers[2]?.verify("");
  expect(marked).toEqual(["s2"]);
  stores[1]?.apply(1, kvs("set", "a", {}));
  expect(await verdicts()).toBe("equal repairing equal");
});

test("reports a difference without a majority, but treats no server as wrong", async () => {
  const { coordinator, verify } = createCluster("rollcall rollcall+a");
  await verify();
  expect(["s1", "s2"].filter((id) => coordinator.isDifferent(id))).toEqual(["s1", "s2"]);
  expect(["s1", "s2"].filter((id) => coordinator.isWrong(id))).toEqual([]);
});

test("refuses a repair with the ID of a running comparison, or of a past repair", async () => {
  const { verifiers, events, sent, verdicts, marked } = createCluster("rollcall rollcall+a consul");
  const forge = (method: string) => {
    const { request } = sent.findLast((one) => one.method === method) as (typeof sent)[number];
    return verifiers[1]?.hooks.repair({ ...request, Record: "forged" }).catch(String);
  };
  const attempts: unknown[] = [];
  events.beforeSnapshot = () => void attempts.push(forge("Replica.Open"));
  expect(await verdicts()).toBe("equal repairing equal");
  attempts.push(forge("Replica.Repair"));
  const refusal = expect.stringContaining("unknown verification") as unknown;
  expect(await Promise.all(attempts)).toEqual([refusal, refusal, refusal]);
  expect(marked).toEqual(["s2"]);
});
