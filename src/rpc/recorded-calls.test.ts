// Decodes and encodes all recorded calls of Consul, and converts them to the types of `Methods` and
// back.
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import type { ServerWithMeta } from "../model/index.ts";
import { MsgpackReader, MsgpackWriter, readAny } from "../encoding/msgpack/index.ts";
import { errorOfText } from "./call-failure.ts";
import { DERIVED_METHODS } from "./methods/derived.ts";
import { decodeReply, wireNameOf, type Encoding } from "./methods/method.ts";
import { decodeCall, serverCodecOf } from "./methods/server-codecs.ts";
import { METHODS, type RemoteMethodName, type RpcHandlers } from "./methods/table.ts";
import { UNSUPPORTED_METHODS } from "./methods/unsupported.ts";
import { recordedCalls, decodeToJson, toJson, type RecordedCall } from "./testkit.ts";

const CALLS = recordedCalls((file) => readFileSync(new URL(`testdata/${file}`, import.meta.url)));
const methodOf = ({ request }: RecordedCall): string => request.header.ServiceMethod;
/** Calls of a port for TLS without client certificates. */
const isInsecure = (call: RecordedCall): boolean =>
  /^Auto(?:Config|Encrypt)\./.test(methodOf(call));
const isUnsupported = (call: RecordedCall): boolean =>
  methodOf(call) in { ...UNSUPPORTED_METHODS, ...DERIVED_METHODS };
const SUPPORTED = CALLS.filter((call) => !isInsecure(call) && !isUnsupported(call));
const SUCCESSFUL = SUPPORTED.filter(({ response }) => response.header.Error === "");

test("finds all recordings", () => {
  const requests = CALLS.length;
  const methods = new Set(CALLS.map(methodOf)).size;
  expect({ requests, methods, supported: SUPPORTED.length }).toEqual({
    requests: 151,
    methods: 110,
    supported: 142,
  });
});

test.each(CALLS)(
  "$name: the bytes match the decoded values in index.json",
  ({ request, response }) => {
    expect(decodeToJson(request.body)).toEqual(request.decoded);
    expect(decodeToJson(response.body)).toEqual(response.decoded);
    expect(response.header.Seq).toBe(request.header.Seq);
  },
);

/** Consul replaces missing weights by the default ones. */
const NO_WEIGHTS = /a757656967687473c0/g;
const DEFAULT_WEIGHTS = "a75765696768747382a750617373696e6701a75761726e696e6701";

/** Whether the arguments are one raw, whose content the recording does not decode. */
const isRaw = ({ request }: RecordedCall): boolean => "$hex" in (request.decoded as object);

test.each(SUPPORTED)("$name: decodes and encodes the arguments", (call) => {
  const { args } = serverCodecOf(methodOf(call));
  const written = args.encode(args.decode(call.request.body));
  if (call.isComplete) {
    expect(hex(written)).toBe(hex(call.request.body).replace(NO_WEIGHTS, DEFAULT_WEIGHTS));
  } else if (isRaw(call)) {
    expect(args.decode(written)).toEqual(args.decode(call.request.body));
  } else {
    expect(decodeToJson(written)).toMatchObject(call.request.decoded as object);
  }
});

/**
 * These replies are one raw with msgpack in it. They have the fields of Consul 1.16 too, which must
 * be empty.
 */
const EXTENDED = new Set(["ConfigEntry.List", "ConfigEntry.ResolveServiceConfig"]);

/** Returns the values of a reply that are not empty. */
function valuesOf(call: RecordedCall, body: Uint8Array): unknown {
  const decoded = decodeToJson(body);
  if (!EXTENDED.has(methodOf(call))) return normalize(decoded);
  const bytes = Buffer.from((decoded as { readonly $hex: string }).$hex, "hex");
  const reader = new MsgpackReader(bytes);
  const values: unknown[] = [];
  while (reader.offset < bytes.length) values.push(toJson(readAny(reader)));
  return normalize(values);
}

test.each(SUCCESSFUL)("$name: decodes and encodes the reply", (call) => {
  const { reply } = serverCodecOf(methodOf(call));
  const { body } = call.response;
  const written = reply.encode(reply.decode(body));
  if (EXTENDED.has(methodOf(call))) expect(valuesOf(call, written)).toEqual(valuesOf(call, body));
  else expect(hex(written)).toBe(hex(body));
});

/** `Operator.Servers` combines both of these methods. */
const COMBINED = new Set(["Operator.RaftGetConfiguration", "Operator.ServerHealth"]);
const CONVERTED = SUCCESSFUL.filter(
  (call) => !COMBINED.has(methodOf(call)) && (call.isComplete || !isRaw(call)),
);

test.each(CONVERTED)(
  "$name: keeps all values when converted to our types and back",
  async (call) => {
    const { method, args, replied } = await handle(call);
    expect(valuesOf(call, replied)).toEqual(valuesOf(call, call.response.body));
    const definition = definitionOf(method);
    expect(wireNameOf(method, definition, args)).toBe(methodOf(call));
    // Consul skips this field. A Rollcall server then omits the zero values in its reply.
    const added = methodOf(call) === "Health.ServiceNodes" ? { Status: "any" } : {};
    const unused = UNUSED_FIELDS.get(methodOf(call));
    const request = { ...(call.request.decoded as object), ...unused, ...added };
    expect(
      normalize(decodeToJson(definition.args.codec.encode(definition.args.toWire(args, "dc1")))),
    ).toEqual(normalize(request));
  },
);

const definitionOf = (method: RemoteMethodName): Encoding<unknown, unknown> =>
  METHODS[method] as Encoding<unknown, unknown>;
const SIGNAL = new AbortController().signal;

/** Explain does not depend on the agent that calls it. */
const UNUSED_FIELDS = new Map([["PreparedQuery.Explain", { Agent: null }]]);

interface HandledCall {
  readonly method: RemoteMethodName;
  readonly args: unknown;
  readonly replied: Uint8Array;
}

/** Handles a recorded request on a server whose handlers return the recorded reply. */
async function handle(call: RecordedCall): Promise<HandledCall> {
  let method = methodOf(call) as RemoteMethodName;
  let args: unknown = {};
  const hook = (given: unknown): unknown => {
    args = given ?? {};
    return decodeReply(definitionOf(method), bodyOf(call.response), args);
  };
  const server = {
    call: (called: RemoteMethodName, given: unknown) => {
      method = called;
      return hook(given);
    },
    hooks: { raftStats: hook, fireEvent: hook, keyring: hook, datacenterMaps: hook },
  } as unknown as RpcHandlers;
  const prepared = decodeCall(serverCodecOf(methodOf(call)), bodyOf(call.request));
  const write = await prepared(server, SIGNAL);
  const writer = new MsgpackWriter();
  write(writer);
  return { method, args, replied: writer.finish() };
}

const recorded = (method: string): RecordedCall => {
  const call = CALLS.find((candidate) => methodOf(candidate) === method);
  if (call === undefined) throw new Error(`not recorded: ${method}`);
  return call;
};
/** The state of the servers, from the recorded replies of both methods. */
const states = (): Promise<readonly ServerWithMeta[]> | undefined =>
  METHODS["Operator.Servers"].fallback?.(
    async (name, encoding, args) => {
      if (name === "Operator.AutopilotState") throw errorOfText(`rpc: can't find method ${name}`);
      const { request, response } = recorded(name);
      const wire = encoding.args.toWire(args, "dc1");
      expect(hex(encoding.args.codec.encode(wire))).toBe(hex(request.body));
      return decodeReply(encoding, bodyOf(response), args);
    },
    { Datacenter: "" },
    { datacenter: "dc1", callGrpc: () => expect.unreachable() },
  );

test("calls both of Consul's methods for the state of the servers", async () => {
  const [follower, leader] = (await states()) ?? [];
  expect(follower).toEqual({
    ID: "00000002-1111-2222-3333-444444444442",
    Name: "srv-2",
    Address: "127.0.77.102:8300",
    SerfStatus: "alive",
    Version: "1.8.7",
    Leader: false,
    Voter: true,
    RaftProtocol: "3",
    LastContactMs: 53.932945,
    LastTerm: 2,
    LastIndex: 27,
    Healthy: true,
    Condition: "",
    Reason: "",
    ReadReplica: false,
    StableSinceMs: expect.closeTo(1_795_438_205_529.11, 1),
    Meta: {},
  });
  expect(leader).toMatchObject({ Name: "srv-1", Leader: true, LastContactMs: 0 });
});

test.each([...COMBINED])("replies to %s from the state of the servers", async (method) => {
  const { request, response } = recorded(method);
  const call = async (called: string): Promise<unknown> =>
    called === "Operator.Servers" ? states() : { Servers: await states(), Index: 0 };
  const server = { call, hooks: {} } as unknown as RpcHandlers;
  const write = await decodeCall(serverCodecOf(method), bodyOf(request))(server, SIGNAL);
  const writer = new MsgpackWriter();
  write(writer);
  const { Servers, ...rest } = decodeToJson(writer.finish()) as { readonly Servers: object[] };
  const expected = response.decoded as { readonly Servers: { readonly ID: string }[] };
  expect({ ...rest, Servers: [] }).toEqual({ ...expected, Servers: [] });
  // The order may differ, later versions have more fields, and times are in UTC and have
  // milliseconds.
  for (const server of expected.Servers) {
    const StableSince = "StableSince" in server ? { StableSince: expect.anything() } : {};
    const known = expect.objectContaining({ ...server, ...StableSince }) as unknown;
    expect(Servers).toContainEqual(known);
  }
});

/**
 * Removes zero values, fields that Consul does not have, and a query source that is not used for
 * sorting.
 */
function normalize(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(normalize);
  if (typeof value !== "object" || value === null) return value;
  const fields = Object.entries(value)
    .filter(([name, field]) => !EXTRA.has(name) && !isRedundant(name, field))
    .map(([name, field]) => [name, normalize(field)] as const)
    .filter(([, field]) => !isZero(field));
  const normalized = Object.fromEntries(fields) as { readonly Node?: string; readonly Ip?: string };
  return isSource(value) && normalized.Node === undefined ? {} : normalized;
}
const EXTRA = new Set([
  "StatusKept",
  "Excluded",
  "DataOrigin",
  "IsLegacyCaller",
  "UpstreamServiceNames",
]);
/** The ID of a session is in two fields, and nil weights are the default ones. */
const isRedundant = (name: string, field: unknown): boolean =>
  (name === "Session" && typeof field === "string") ||
  (name === "Weights" && JSON.stringify(field) === '{"Passing":1,"Warning":1}');
const isSource = (value: object): boolean => "Segment" in value && "Ip" in value;
const ZERO_TIME = "01000000000000000000000000ffff";
const isZero = (field: unknown): boolean =>
  field === null ||
  field === "" ||
  field === 0 ||
  field === false ||
  (typeof field === "object" && "$hex" in field && field.$hex === ZERO_TIME) ||
  (typeof field === "object" && Object.keys(field).length === 0);

const bodyOf = ({ body }: { readonly body: Uint8Array }): MsgpackReader => new MsgpackReader(body);
const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString("hex");
