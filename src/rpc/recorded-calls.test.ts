// Decodes and encodes all recorded calls of Consul, and converts them to the types of `Methods` and
// back.
import { readFileSync } from "node:fs";
import { isDeepStrictEqual } from "node:util";
import { expect, test } from "vitest";
import type { ServerWithMeta } from "../model/index.ts";
import { MsgpackReader, MsgpackWriter, readAny } from "../encoding/msgpack/index.ts";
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
    requests: 147,
    methods: 106,
    supported: 143,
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

/** Whether the arguments are one raw, whose content the recording does not decode. */
const isRaw = ({ request }: RecordedCall): boolean => "$hex" in (request.decoded as object);

/** Decodes a body. That of a call about config entries can be one raw with msgpack values in it. */
function contentOf(call: RecordedCall, body: Uint8Array): unknown {
  const decoded = decodeToJson(body) as { readonly $hex?: string };
  if (!methodOf(call).startsWith("ConfigEntry.") || decoded.$hex === undefined) {
    return readAny(new MsgpackReader(body));
  }
  const bytes = Buffer.from(decoded.$hex, "hex");
  const reader = new MsgpackReader(bytes);
  const values: unknown[] = [];
  while (reader.offset < bytes.length) values.push(readAny(reader));
  return values;
}

const isContainer = (value: unknown): value is Record<string, unknown> =>
  typeof value === "object" && value !== null && !(value instanceof Uint8Array);
/** The structs that we omit or add as a whole. */
const STRUCTS = /\.(AccessLogs|Source|TransparentProxy)$/;
/** Whether a value is Go's zero value. A list or a map with an empty element is not. */
const isEmpty = (value: unknown, path: string): boolean =>
  isContainer(value) ? Object.values(value).every((part) => !part && STRUCTS.test(path)) : !value;

/**
 * Returns the paths at which our encoding differs from Consul's, in a value or in its type. We may
 * omit an empty field, because Consul reads that as the same value.
 */
function differences(consul: unknown, own: unknown, path = ""): string[] {
  const isField = /\.[A-Z]\w*$/.test(path);
  if (own === undefined && isField && isEmpty(consul, path)) return [];
  if (!isContainer(consul) || !isContainer(own) || Array.isArray(consul) !== Array.isArray(own)) {
    if (isDeepStrictEqual(consul, own)) return [];
    return [consul === undefined && isEmpty(own, path) ? `${path} is added` : `${path} differs`];
  }
  const keys = new Set([...Object.keys(consul), ...Object.keys(own)]);
  return [...keys].flatMap((key) => differences(consul[key], own[key], `${path}.${key}`));
}

/** The empty fields that we add. Consul 1.16 ignores them, and earlier versions had them. */
const ADDED =
  /\.(DefaultAddr|DefaultPort|Legacy|Rules|Syntax|Type|NodeMetaFilters|Source) is added$/;
/** The values that decoding fills in, as Consul's servers do. */
const FILLED_IN = new Map([
  ["Catalog-Register-svc-chk", [".Service.Weights differs"]],
  ["ConfigEntry-Delete", [".1.Entry.Kind differs"]],
]);

const changesOf = (call: RecordedCall, consul: Uint8Array, own: Uint8Array): string[] =>
  differences(contentOf(call, consul), contentOf(call, own)).filter((one) => !ADDED.test(one));

test.each(SUPPORTED)("$name: decodes and encodes the arguments", (call) => {
  const { args } = serverCodecOf(methodOf(call));
  const written = args.encode(args.decode(call.request.body));
  if (call.isComplete) {
    expect(changesOf(call, call.request.body, written)).toEqual(FILLED_IN.get(call.name) ?? []);
  } else if (isRaw(call)) {
    expect(args.decode(written)).toEqual(args.decode(call.request.body));
  } else {
    expect(decodeToJson(written)).toMatchObject(call.request.decoded as object);
  }
});

test.each(SUCCESSFUL)("$name: decodes and encodes the reply", (call) => {
  const { reply } = serverCodecOf(methodOf(call));
  const { body } = call.response;
  expect(changesOf(call, body, reply.encode(reply.decode(body)))).toEqual([]);
});

/** Returns the values of a body that are not empty. */
const valuesOf = (call: RecordedCall, body: Uint8Array): unknown =>
  normalize(toJson(contentOf(call, body)));

/** `Operator.Servers` combines these methods. */
const COMBINED = new Set([
  "Operator.RaftGetConfiguration",
  "Operator.ServerHealth",
  "Operator.AutopilotState",
]);
const CONVERTED = SUCCESSFUL.filter(
  (call) => !COMBINED.has(methodOf(call)) && (call.isComplete || !isRaw(call)),
);

test.each(CONVERTED)(
  "$name: keeps all values when converted to our types and back",
  async (call) => {
    const { method, args, replied } = await handle(call);
    const expected = valuesOf(call, call.response.body);
    // An event is no query, so its reply doesn't report the server's contact with the leader.
    const isEvent = methodOf(call) === "Internal.EventFire";
    expect(valuesOf(call, replied)).toEqual(
      isEvent ? { ...(expected as object), LastContact: undefined } : expected,
    );
    const definition = definitionOf(method);
    expect(wireNameOf(method, definition, args)).toBe(methodOf(call));
    const own = definition.args.codec.encode(definition.args.toWire(args, "dc1"));
    const changed = CHANGED_ARGUMENTS.get(methodOf(call));
    const request = toJson(contentOf(call, call.request.body)) as object;
    expect(valuesOf(call, own)).toEqual(normalize(changed?.(request as never) ?? request));
  },
);

const definitionOf = (method: RemoteMethodName): Encoding<unknown, unknown> =>
  METHODS[method] as Encoding<unknown, unknown>;
const SIGNAL = new AbortController().signal;

const inDefaultNamespace = ({ Match, ...rest }: { Match: { Entries: object[] } }) => ({
  ...rest,
  Match: { ...Match, Entries: Match.Entries.map((one) => ({ ...one, Namespace: "default" })) },
});

/** Converts Consul's arguments of a method to those that we send for the same call. */
const CHANGED_ARGUMENTS = new Map<string, (args: never) => object>([
  // Explain does not depend on the agent that calls it.
  ["PreparedQuery.Explain", (args: object) => ({ ...args, Agent: null })],
  // Consul skips this field. A Rollcall server then omits the zero values in its reply.
  ["Health.ServiceNodes", (args: object) => ({ ...args, Status: "any" })],
  // Consul's servers treat an empty namespace as the default one.
  ["Intention.Match", inDefaultNamespace],
  [
    "Intention.Check",
    (args: { Check: object }) => ({
      ...args,
      Check: { ...args.Check, SourceNS: "default", DestinationNS: "default" },
    }),
  ],
  // Consul's agents omit the operation, and don't repeat the kind in the entry.
  [
    "ConfigEntry.Delete",
    ([Kind, args]: [string, { Entry: object }]) => [
      Kind,
      { ...args, Op: "delete", Entry: { ...args.Entry, Kind } },
    ],
  ],
]);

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
/** The state of the servers, from the recorded replies of the combined methods. */
const states = (): Promise<readonly ServerWithMeta[]> | undefined =>
  METHODS["Operator.Servers"].fallback?.(
    async (name, encoding, args) => {
      const { request, response } = recorded(name);
      const wire = encoding.args.toWire(args, "dc1");
      const own = decodeToJson(encoding.args.codec.encode(wire));
      expect(normalize(own)).toEqual(normalize({ ...(request.decoded as object), Token: "" }));
      return decodeReply(encoding, bodyOf(response), args);
    },
    { Datacenter: "" },
    { datacenter: "dc1", callGrpc: () => expect.unreachable() },
  );

test("calls Consul's methods for the state of the servers", async () => {
  const [follower, leader] = (await states()) ?? [];
  expect(follower).toEqual({
    ID: "00000002-1111-2222-3333-444444444442",
    Name: "srv-2",
    Address: "127.0.77.102:8300",
    SerfStatus: "alive",
    Version: "1.16.4",
    Leader: false,
    Voter: true,
    RaftProtocol: "3",
    LastContactMs: 8.135117,
    LastTerm: 2,
    LastIndex: 72,
    Healthy: true,
    Condition: "",
    Reason: "",
    ReadReplica: false,
    StableSinceMs: expect.closeTo(1_799_404_125_551.61, 1),
    Meta: { "consul-network-segment": "", "consul-version": "1.16.4" },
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
  type Reply = { readonly Servers: Readonly<Record<string, object>>; readonly Voters?: string[] };
  const { Servers, ...rest } = decodeToJson(writer.finish()) as Reply;
  const { Servers: expected, ...others } = response.decoded as Reply;
  expect(normalize({ ...rest, Voters: rest.Voters?.toSorted() })).toEqual(normalize(others));
  // The order may differ, and our times have only milliseconds.
  const comparable = (servers: Reply["Servers"]) =>
    new Set(
      Object.values(servers).map((server) =>
        normalize(JSON.parse(JSON.stringify(server, withoutTime))),
      ),
    );
  expect(comparable(Servers)).toEqual(comparable(expected));
});

const withoutTime = (name: string, value: unknown): unknown => name === "StableSince" || value;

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
  "IsBrief",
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
