/** Differences between a client agent and a server, through the codecs of both. */
import { expect, test } from "vitest";
import { testMemory } from "../../limits/testkit.ts";
import { MsgpackReader, MsgpackWriter } from "../../msgpack/index.ts";
import {
  decodeReply,
  METHODS,
  receivingDifferences,
  SentInstances,
  type HealthServiceQuery,
  type RemoteServer,
  type RpcHandlers,
} from "../../rpc/index.ts";
import { decodeCall, serverCodecOf } from "../../rpc/methods/server-codecs.ts";
import { endpointsUnderTest, query, registration } from "./testkit.ts";

const METHOD = "Health.ServiceNodes";
const WEB = { ServiceName: "web", ServiceTags: [], NodeMetaFilters: {}, Status: "any" } as const;
const SERVER = { name: "s1", address: "10.0.0.1:8300" };
/** One instance and the metadata. */
const SMALL_BYTES = 1500;

function start(count: number, clientMemory = testMemory()) {
  const { apply, delegate, platform } = endpointsUnderTest();
  const register = (at: number, Status = "passing", address = "10.0.0.1"): void => {
    const Tags = at % 2 === 0 ? null : ["odd"];
    const service = { ID: "web", Service: "web", Tags, Connect: { Native: true } };
    const checks = [{ CheckID: "c", ServiceID: "web", Status }];
    apply({ type: "Register", body: registration(`n${at}`, { address, service, checks }) });
  };
  for (let at = 0; at < count; at += 1) register(at);
  const serverMemory = testMemory();
  const state: { sent: SentInstances | undefined; replyBytes: number } = {
    sent: new SentInstances(serverMemory, platform.random),
    replyBytes: 0,
  };
  const call = async (_: RemoteServer, method: typeof METHOD, args: HealthServiceQuery) => {
    const encoding = METHODS[method];
    const request = encoding.args.codec.encode(encoding.args.toWire(args, "dc1"));
    const differenceOf = state.sent?.differenceOf.bind(state.sent);
    const handlers = { call: delegate.call, differenceOf } as RpcHandlers;
    const decoded = decodeCall(serverCodecOf(METHOD), new MsgpackReader(request));
    const writer = new MsgpackWriter();
    (await decoded(handlers, new AbortController().signal))(writer);
    state.replyBytes = writer.lengthBytes;
    return decodeReply(encoding, new MsgpackReader(writer.finish()), args);
  };
  const pool = receivingDifferences({ call: call as never }, clientMemory, "dc1");
  /** Checks that the reply equals that of a plain call. */
  const read = async (more: Partial<HealthServiceQuery> = {}, method = METHOD) => {
    const args = query({ ...WEB, ...more });
    const whole = await call(SERVER, method as typeof METHOD, args);
    const reply = await pool.call(SERVER, method as typeof METHOD, args);
    expect(reply).toStrictEqual(whole);
    return { value: reply.value, isSmall: state.replyBytes < SMALL_BYTES };
  };
  return { apply, register, read, state, serverMemory, platform };
}

test.each<[string, Partial<HealthServiceQuery>, string?]>([
  ["all instances", {}],
  ["passing instances", { Status: "passing" }],
  ["a tag", { ServiceTags: ["odd"] }],
  ["a filter", { Filter: "Service.Tags is empty" }],
  ["the mesh", {}, "Health.ConnectNodes"],
])("a query for %s gets only the changes", async (_, args, method) => {
  const { apply, register, read } = start(60);
  expect((await read(args, method)).isSmall).toBe(false);
  const removal = { Datacenter: "dc1", Node: "n8", Address: "", ServiceID: "", CheckID: "" };
  for (const change of [
    () => register(7, "critical"),
    () => register(7, "warning"),
    () => register(7),
    () => register(7, "passing", "10.0.0.2"),
    () => register(100),
    () => apply({ type: "Deregister", body: { ...removal, CheckID: "c" } }),
    () => apply({ type: "Deregister", body: removal }),
  ]) {
    change();
    expect((await read(args, method)).isSmall).toBe(true);
  }
});

test("an unchanged result stays the same object, also for another token", async () => {
  const { read } = start(20);
  const { value } = await read();
  const again = await read({ Token: "other", Consistency: "stale" });
  expect(again.value).toBe(value);
  expect(again.isSmall).toBe(true);
});

test("a caller that has missed versions gets one difference", async () => {
  const { register, read } = start(20);
  await read();
  for (const status of ["warning", "critical", "warning"]) {
    register(3, status);
    await read({ Filter: "Service.ID == web" });
  }
  expect((await read()).isSmall).toBe(true);
});

type Pair = ReturnType<typeof start>;

test.each<[string, (pair: Pair) => void]>([
  [
    "another server",
    (pair) => (pair.state.sent = new SentInstances(testMemory(), pair.platform.random)),
  ],
  ["a full heap of the server", (pair) => pair.serverMemory.clearCaches()],
])("after %s, a caller gets the whole result once", async (_, act) => {
  const pair = start(20);
  await pair.read();
  act(pair);
  pair.register(3, "critical");
  expect((await pair.read()).isSmall).toBe(false);
  expect((await pair.read()).isSmall).toBe(true);
});

test("a server without differences sends whole results", async () => {
  const { read, state } = start(20);
  await read();
  state.sent = undefined;
  expect((await read()).isSmall).toBe(false);
});

test("a client keeps no result beyond its memory budget, however often a smaller one changes", async () => {
  const { register, read } = start(20, testMemory(8_000_000));
  for (let round = 0; round < 60; round += 1) {
    register(3, round % 2 === 0 ? "warning" : "passing");
    expect((await read()).isSmall).toBe(round > 0);
  }
  for (let at = 20; at < 100; at += 1) register(at);
  await read();
  expect((await read()).isSmall).toBe(false);
});

test("5,000 instances fit into the budget of a machine with 8 GiB", async () => {
  const { register, read } = start(50, testMemory((0.75 * 0.25 * 8 * 2 ** 30) / 100));
  await read();
  register(3, "critical");
  expect((await read()).isSmall).toBe(true);
});
