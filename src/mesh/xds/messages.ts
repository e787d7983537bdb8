/**
 * Envoy's protobuf messages. Everything else in this module builds them as JSON, in the form of
 * Envoy's documentation and of the `envoy_*_json` settings; this file encodes them.
 *
 * Types are loaded when they are first used: all of them would take half a second and several
 * megabytes.
 */
import protobuf, { type Message as Decoded, type Type } from "protobufjs/light.js";
import protojson from "protobufjs/ext/protojson.js";
import { messageOf, refused } from "../../errors/index.ts";
import { stringifyFreeForm } from "../../limits/index.ts";
import { hasTooManyIntegerKeys } from "../../model/index.ts";
import type { ResourceSet } from "./delta-stream.ts";
import { ENVOY_API } from "./envoy-api.ts";

/** The JSON of a protobuf message. */
export interface Message {
  readonly [field: string]: unknown;
}
/** A message with its type, for fields of the type `google.protobuf.Any`. */
export interface TypedMessage extends Message {
  readonly "@type": string;
}
/** The resources of a proxy as messages, by their type. */
export type ResourceMessages = Readonly<Record<keyof ResourceSet, readonly TypedMessage[]>>;

const URL_PREFIX = "type.googleapis.com/";

export const typed = (type: string, message: Message = {}): TypedMessage => ({
  "@type": URL_PREFIX + type,
  ...message,
});

/** A message without fields, which the source of envoy-api.ts does not contain. */
export const ORIGINAL_DESTINATION_FILTER =
  "envoy.extensions.filters.listener.original_dst.v3.OriginalDst";

export const HTTP_CONNECTIONS =
  "envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager";

/** A message of any type as JSON, which only Envoy decodes. The second name is the older one. */
const TYPED_STRUCT = "xds.type.v3.TypedStruct";
const TYPED_STRUCTS = [TYPED_STRUCT, "udpa.type.v1.TypedStruct"];

/**
 * The fields of a DeltaDiscoveryRequest that the server uses. The decoder skips the others, which
 * anybody can fill with expensive values.
 */
export const DELTA_REQUEST = "rollcall.DeltaRequest";

/** The type that decodes only the field `node` of a request of incremental xDS. */
export const DELTA_CALLER = "rollcall.DeltaCaller";
/** The texts in the metadata of a node. */
export const NODE_METADATA = "rollcall.Metadata";

/** The definitions of further message types, in the format of envoy-api.ts. */
const OWN_DEFINITIONS = [
  ORIGINAL_DESTINATION_FILTER,
  ...TYPED_STRUCTS.map((name) => `${name} type_url=1:string value=2:google.protobuf.Struct`),
  `${DELTA_REQUEST} node=1:rollcall.Node type_url=2:string resource_names_subscribe=3:*string resource_names_unsubscribe=4:*string initial_resource_versions=5:string>string response_nonce=6:string error_detail=7:rollcall.Status`,
  `${DELTA_CALLER} node=1:rollcall.Caller`,
  "rollcall.Caller id=1:string metadata=3:bytes",
  `${NODE_METADATA} fields=1:*rollcall.TextField`,
  "rollcall.TextField key=1:string value=2:rollcall.Text",
  "rollcall.Text text=3:string",
  "rollcall.Node id=1:string",
  "rollcall.Status message=2:string",
];

const root = new protobuf.Root();
const isLoaded = new Set<string>();
let definitions: ReadonlyMap<string, string> | undefined;

const allDefinitions = (): ReadonlyMap<string, string> =>
  (definitions ??= new Map(
    [...ENVOY_API.trim().split("\n"), ...OWN_DEFINITIONS].map((line) => [
      line.split(" ", 1)[0] as string,
      line,
    ]),
  ));
const typeNameIn = (url: string): string => url.slice(url.lastIndexOf("/") + 1);

/**
 * Returns the protobuf type with this name, and loads it at its first use.
 *
 * @throws {RollcallError} `request/refused` for an unknown one
 */
export function typeOf(name: string): Type {
  if (!allDefinitions().has(name)) throw refused(`unknown Envoy message type: ${name}`);
  if (!isLoaded.has(name)) load(name, allDefinitions());
  return root.lookupType(name);
}

const FILTERS = "envoy.extensions.filters";
/** The protobuf types that every proxy needs. */
const COMMON_TYPES = [
  "envoy.service.discovery.v3.DeltaDiscoveryResponse",
  "envoy.extensions.transport_sockets.tls.v3.Secret",
  "envoy.config.route.v3.RouteConfiguration",
  "envoy.config.cluster.v3.Cluster",
  "envoy.config.listener.v3.Listener",
  HTTP_CONNECTIONS,
  `${FILTERS}.network.rbac.v3.RBAC`,
];

/**
 * Loads the common types in steps.
 *
 * @param pause lets other work run after each step
 */
export async function loadMessageTypes(pause: () => Promise<void> | undefined): Promise<void> {
  for (const type of COMMON_TYPES) {
    encodeMessage(type, {});
    await pause();
  }
}

/** Loads a type with all types of its fields. */
function load(name: string, all: ReadonlyMap<string, string>): void {
  const needed = new Set([name]);
  for (const each of needed) {
    const parent = each.slice(0, each.lastIndexOf("."));
    if (all.has(parent)) needed.add(parent);
    for (const [, type = ""] of (all.get(each) ?? "").matchAll(/=\d+:(?:\w+>|\*)?([\w.]+)/g)) {
      if (all.has(type)) needed.add(type);
    }
  }
  // Types come before the types inside them.
  for (const each of [...needed].toSorted()) {
    if (isLoaded.has(each)) continue;
    isLoaded.add(each);
    const end = each.lastIndexOf(".");
    root.define(each.slice(0, end), { [each.slice(end + 1)]: definitionOf(all.get(each) ?? "") });
  }
}

/** Parses a line of envoy-api.ts. */
function definitionOf(line: string): protobuf.IType | protobuf.IEnum {
  const fields: Record<string, protobuf.IField | protobuf.IMapField> = {};
  const values: Record<string, number> = {};
  const oneofs: Record<string, protobuf.IOneOf> = {};
  for (const member of line.split(" ").slice(1)) {
    if (member.startsWith("(")) {
      oneofs[`oneof_${Object.keys(oneofs).length}`] = { oneof: member.slice(1, -1).split("|") };
      continue;
    }
    const [, name = "", id, kind, type] = /^(\w+)=(-?\d+)(?::(\w+>|\*)?(.+))?$/.exec(member) ?? [];
    if (type === undefined) values[name] = Number(id);
    else if (kind === undefined) fields[name] = { id: Number(id), type };
    else if (kind === "*") fields[name] = { id: Number(id), type, rule: "repeated" };
    else fields[name] = { id: Number(id), type, keyType: kind.slice(0, -1) };
  }
  return Object.keys(values).length > 0 ? { values } : { fields, oneofs };
}

/**
 * Loads the types of all messages inside a message. Those inside a `TypedStruct` need not be known.
 */
function loadTypesIn(value: unknown): void {
  if (typeof value !== "object" || value === null) return;
  for (const inner of Object.values(value)) loadTypesIn(inner);
  const { "@type": url } = value as Partial<TypedMessage>;
  if (typeof url === "string" && allDefinitions().has(typeNameIn(url))) typeOf(typeNameIn(url));
}

/**
 * Wraps each message of an unknown type in a `TypedStruct`, so that Envoy decodes it. Unwraps the
 * filter that speaks HTTP, since intentions and extensions change it.
 */
function withKnownTypes(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(withKnownTypes);
  const { "@type": url, ...fields } = value as Message;
  if (typeof url === "string" && TYPED_STRUCTS.includes(typeNameIn(url))) {
    const isHttp = typeNameIn(String(fields["type_url"] ?? fields["typeUrl"])) === HTTP_CONNECTIONS;
    return isHttp
      ? withKnownTypes({ ...(fields["value"] as Message), ...typed(HTTP_CONNECTIONS) })
      : value;
  }
  if (typeof url === "string" && !allDefinitions().has(typeNameIn(url))) {
    return typed(TYPED_STRUCT, { type_url: url, value: fields });
  }
  return Object.fromEntries(Object.entries(value).map(([key, one]) => [key, withKnownTypes(one)]));
}

/**
 * Encodes a message of an Envoy type from its JSON form into protobuf.
 *
 * @throws {RollcallError} `request/refused` if the message does not fit its type
 */
export function encodeMessage(type: string, message: Message): Uint8Array {
  loadTypesIn(message);
  const messageType = typeOf(type);
  try {
    return messageType.encode(protojson.fromJson(messageType, message)).finish();
  } catch (error) {
    throw refused(`invalid Envoy message: ${messageOf(error)}`);
  }
}

/** Encodes free-form settings as a `google.protobuf.Struct`. */
export function encodeStruct(settings: Message): Uint8Array {
  const type = typeOf("google.protobuf.Struct");
  return type.encode(protojson.fromJson(type, JSON.parse(stringifyFreeForm(settings)))).finish();
}

/**
 * Parses a message in the JSON of a setting. All names of its fields are in camel case afterwards.
 *
 * @throws {RollcallError} `request/refused` if it is not a message of this type
 */
export function parseTyped(type: string, json: string): TypedMessage {
  try {
    if (hasTooManyIntegerKeys(json)) throw refused("too many keys that are integers");
    const { "@type": url = "", ...given } = JSON.parse(json) as Partial<TypedMessage>;
    if (!url.endsWith(`/${type}`)) throw refused(`@type is not ${URL_PREFIX}${type}`);
    const message = withKnownTypes(given) as Message;
    loadTypesIn(message);
    const messageType = typeOf(type);
    const parsed = protojson.toJson(
      messageType,
      protojson.fromJson(messageType, message),
    ) as Message;
    return { ...parsed, "@type": url };
  } catch (error) {
    throw refused(`invalid Envoy message: ${messageOf(error)}`);
  }
}

/**
 * Decodes a protobuf message of an Envoy type.
 *
 * @throws if the bytes are no such message
 */
export const decodeMessage = (type: string, bytes: Uint8Array): Decoded =>
  typeOf(type).decode(bytes);

/**
 * Encodes a message in the form that `decodeMessage` returns, with bytes and numbers instead of
 * JSON.
 */
export const encodeDecoded = (type: string, message: object): Uint8Array =>
  typeOf(type).encode(message).finish();
