/** Queries for another datacenter, from a pool to a server over a simulated network. */
import { expect, onTestFinished, test } from "vitest";
import { testMemory } from "../../limits/testkit.ts";
import { ZERO_CHECK, ZERO_KV_ENTRY } from "../../model/index.ts";
import { MsgpackReader, MsgpackWriter } from "../../encoding/msgpack/index.ts";
import { RandomBytes, tally } from "../../encoding/msgpack/testkit.ts";
import { noLogger } from "../../platform/index.ts";
import { simPlatform, SimRandom } from "../../platform/sim/index.ts";
import { plaintextRpc } from "../connections/rpc-tls.ts";
import { ConnectionDispatcher, DEFAULT_QUERY, RpcPool, RpcServer } from "../index.ts";
import type { RpcHandlers } from "../methods/table.ts";
import type { NodeQuery } from "../methods/query.ts";
import { DeltaDecoder, DeltaEncoder } from "./reply-deltas.ts";

const SERVER = { name: "s1", address: "10.0.0.1:8300", datacenter: "dc1" };
const PORT = { host: "10.0.0.1", port: 8300 };
const VALUE_BYTES = 50_000;
/** A memory budget whose cache has room for four values. */
const BUDGET_BYTES = 11_000_000;
const KEY = new Uint8Array(32);

/** Returns a text with one ASCII character for each byte. */
const outputOf = (bytes: Uint8Array = new Uint8Array()): string =>
  Buffer.from(bytes).toString("ascii");

async function start({ datacenter = "dc2", hasDeltas = true } = {}) {
  const { clock, scheduler, network, random } = simPlatform({ seed: 1 });
  const common = { clock, scheduler, logger: noLogger };
  const memories = { server: testMemory(BUDGET_BYTES), caller: testMemory(BUDGET_BYTES) };
  const values = new Map(["a", "b"].map((key) => [key, random.bytes(VALUE_BYTES)]));
  const state = { queries: [] as NodeQuery[], beforeReply: () => {} };

  const call = async (_method: string, query: NodeQuery) => {
    state.queries.push(query);
    state.beforeReply();
    const HealthChecks = [{ ...ZERO_CHECK, Output: outputOf(values.get(query.Node)) }];
    const Entries = [{ ...ZERO_KV_ENTRY, Value: values.get("a") }];
    const meta = { Index: state.queries.length, KnownLeader: true, LastContactMs: 0 };
    return { value: { HealthChecks, Entries }, meta };
  };
  const handlers = { call, hooks: {} } as unknown as RpcHandlers;
  const deltas = hasDeltas ? new DeltaEncoder(memories.server, KEY) : undefined;
  const server = new RpcServer({ ...common, handlers, deltas, memory: memories.server });
  const dispatcher = new ConnectionDispatcher({
    ...common,
    handshakeTimeoutMs: 5000,
    connectionsPerClientMax: 100,
    rpc: (stream, kind) => server.serve(stream, kind),
    raft: (stream) => stream.destroy(),
    snapshot: (stream) => stream.destroy(),
    grpc: (stream) => stream.destroy(),
    sendGoAway: () => {},
    tls: plaintextRpc(network),
  });
  await network.at(PORT.host).listen(PORT, (stream, peer) => dispatcher.accept(stream, peer));
  const pool = new RpcPool({
    ...common,
    memory: memories.caller,
    datacenter,
    dial: (_address, _datacenter, signal) => network.at("10.0.0.2").connect(PORT, { signal }),
  });
  onTestFinished(() => pool[Symbol.asyncDispose]());

  /** Reads the check of a node, verifies it, and tells how the server has sent it. */
  const read = async (Node = "a", options: Partial<NodeQuery> = {}) => {
    let sum = 0;
    using _ = network.links.fault(({ bytes }) => ((sum += bytes), "pass"));
    const query = { ...DEFAULT_QUERY, Datacenter: "dc1", Node, ...options };
    const { value, meta } = await clock.until(pool.call(SERVER, "Health.NodeChecks", query));
    expect(value.HealthChecks[0]?.Output).toBe(outputOf(values.get(Node)));
    expect(meta.Index).toBe(state.queries.length);
    return sum < 1500 ? "delta" : "whole";
  };
  let offset = 0;
  /** Replaces the next bytes of the value of `a`. */
  const change = (count: number): void => {
    values.get("a")?.set(random.bytes(count), offset);
    offset += count;
  };
  return { clock, network, pool, memories, values, state, read, change };
}

test("repeated queries get only the changes, which do not add up", async () => {
  const { read, change } = await start();
  expect(await read()).toBe("whole");
  for (let index = 1; index < 40; index += 1) {
    change(100);
    expect(await read("a", { MinQueryIndex: index, MaxQueryTimeMs: index })).toBe("delta");
  }
});

test.for([{ IsRefresh: true }, { IsVisit: true }, { MaxStaleMs: 5000 }])(
  "a query with %j shares the base of one without",
  async (option) => {
    const { read } = await start();
    expect([await read(), await read("a", option)]).toEqual(["whole", "delta"]);
  },
);

test("a query with another token has its own base", async () => {
  const { read } = await start();
  expect([await read(), await read("a", { Token: "other" })]).toEqual(["whole", "whole"]);
});

test.for([
  ["within a datacenter", { datacenter: "dc1" }],
  ["from a server without deltas", { hasDeltas: false }],
] as const)("replies are whole %s", async ([, options]) => {
  const { read } = await start(options);
  expect([await read(), await read()]).toEqual(["whole", "whole"]);
});

test("replies that the cache cannot hold twice are whole, and evict no base", async () => {
  const { read, values } = await start();
  values.set("b", new Uint8Array(4 * VALUE_BYTES));
  await read();
  expect([await read("b"), await read("b"), await read()]).toEqual(["whole", "whole", "delta"]);
});

test.for(["server", "caller"] as const)("a %s that has lost its base recovers", async (side) => {
  const { read, change, memories } = await start();
  await read();
  memories[side].clearCaches();
  change(10);
  expect([await read(), await read()]).toEqual(["whole", "delta"]);
});

test("a caller that loses its base during a blocking query repeats it without waiting", async () => {
  const { read, memories, state } = await start();
  await read();
  state.beforeReply = () => memories.caller.clearCaches();
  expect(await read("a", { MinQueryIndex: 1, MaxQueryTimeMs: 60_000 })).toBe("whole");
  expect(state.queries.map(({ MaxQueryTimeMs }) => MaxQueryTimeMs)).toEqual([0, 60_000, 1]);
});

test("a result that changes often does not evict the base of another query", async () => {
  const { read, change } = await start();
  await read("b");
  for (let count = 0; count < 10; count += 1) {
    change(500);
    await read();
  }
  expect(await read("b")).toBe("delta");
});

test("a slow caller keeps the base that it has shared with a faster one", async () => {
  const { read, change, state } = await start();
  // With the same index, both tokens get the same bytes.
  state.beforeReply = () => void state.queries.splice(1);
  await read("a", { Token: "slow" });
  await read("a", { Token: "fast" });

  for (let round = 0; round < 3; round += 1) {
    for (let count = 0; count < 2; count += 1) {
      change(300);
      await read("a", { Token: "fast" });
    }
    expect(await read("a", { Token: "slow" })).toBe("delta");
  }
});

test("the size of a reply with keys does not depend on an earlier reply", async () => {
  const { clock, network, pool } = await start();
  const query = { ...DEFAULT_QUERY, Datacenter: "dc1", Key: "a" };
  await clock.until(pool.call(SERVER, "KVS.Get", query));

  let sum = 0;
  using _ = network.links.fault(({ bytes }) => ((sum += bytes), "pass"));
  await clock.until(pool.call(SERVER, "KVS.Get", query));
  expect(sum).toBeGreaterThan(VALUE_BYTES);
});

test("a transaction, whose arguments have no JSON, reaches the server", async () => {
  const { clock, pool, state } = await start();
  const Ops = [{ KV: { Verb: "get", DirEnt: { ...ZERO_KV_ENTRY, Key: "a", Flags: 1n } } }];
  const blank = { Node: null, Service: null, Check: null, Session: null };
  const query = {
    ...DEFAULT_QUERY,
    Datacenter: "dc1",
    Ops: Ops.map((op) => ({ ...blank, ...op })),
  };
  // The handler has no fitting reply.
  await clock.until(Promise.allSettled([pool.call(SERVER, "Txn.Read", query as never)]));
  expect(state.queries).toHaveLength(1);
});

/** Returns the encoded delta of a reply, for the next call of a decoder. */
function deltaOf(encoder: DeltaEncoder, baseId: string, reply: Uint8Array): Uint8Array {
  const writer = new MsgpackWriter();
  encoder.write(writer, reply, baseId);
  return writer.finish();
}

test("the ID of a base depends on the key of its server", () => {
  const ids = [KEY, KEY, KEY.with(0, 1)].map((key) => {
    const decoder = new DeltaDecoder(testMemory());
    const { baseId, expand } = decoder.startCall("Health.NodeChecks", {});
    const delta = deltaOf(new DeltaEncoder(testMemory(), key), baseId, new Uint8Array(5000));
    expand(new MsgpackReader(delta));
    return decoder.startCall("Health.NodeChecks", {}).baseId;
  });
  expect(ids.map((id) => id === ids[0])).toEqual([true, true, false]);
});

test("damaged deltas are read or refused", { tags: "fuzz" }, () => {
  const [encoder, decoder] = [new DeltaEncoder(testMemory(), KEY), new DeltaDecoder(testMemory())];
  const reply = new SimRandom(1).bytes(5000);
  const first = decoder.startCall("Health.NodeChecks", {});
  first.expand(new MsgpackReader(deltaOf(encoder, first.baseId, reply)));
  const { baseId, expand } = decoder.startCall("Health.NodeChecks", {});
  const delta = deltaOf(encoder, baseId, reply.fill(0, 1000, 1010).fill(0, 3000, 3005));

  const random = new RandomBytes("deltas", Number(process.env["SEED"] ?? 1));
  const runs = Number(process.env["FUZZ_RUNS"] ?? 2000);
  const { read, refused } = tally(runs, () => expand(new MsgpackReader(random.damaged(delta))));
  expect(Math.min(read, refused)).toBeGreaterThan(0);
});
