/**
 * The extension `builtin/property-override`: sets or removes single fields of Envoy's resources
 * (Consul docs: "Property override").
 */
import protobuf, { type Field, type Type } from "protobufjs/light.js";
import { messageOf, refused } from "../../errors/index.ts";
import { SECOND } from "../../encoding/go/index.ts";
import {
  any,
  bool,
  list,
  struct,
  text,
  type EnvoyExtension,
  type Static,
} from "../../model/index.ts";
import { CLUSTER, clusterName, targetClusters } from "./clusters.ts";
import {
  changeFilters,
  changeHttp,
  decodeArguments,
  directionOfListener,
  DIRECTIONS,
  keyIn,
  nameOfService,
  requireOneOf,
  ServiceArgument,
  type Extension,
} from "./extension.ts";
import { LISTENER, upstreamName } from "./listeners.ts";
import {
  encodeMessage,
  typeOf,
  type Message,
  type TypedMessage,
  type ResourceMessages,
} from "./messages.ts";
import { allUpstreams, type ProxySnapshot } from "./proxy-snapshot.ts";

const PatchArgument = struct("Patch", {
  ResourceFilter: struct("ResourceFilter", {
    ResourceType: text(),
    TrafficDirection: text(),
    Services: list(ServiceArgument),
  }),
  Op: text(),
  Path: text(),
  Value: any(),
});
/**
 * The arguments of the extension. In Consul, `Debug` lists all fields in an error; here, errors
 * always do.
 */
const Arguments = struct("Arguments", {
  ProxyType: text(),
  Debug: bool(),
  Patches: list(PatchArgument),
});

const ASSIGNMENT = "cluster-load-assignment";
const RESOURCE_TYPES: Readonly<Record<string, string>> = {
  cluster: CLUSTER,
  [ASSIGNMENT]: "envoy.config.endpoint.v3.ClusterLoadAssignment",
  listener: LISTENER,
  route: "envoy.config.route.v3.RouteConfiguration",
};

interface Patch {
  readonly resourceType: string;
  readonly direction: string;
  /** The services whose resources are patched. Empty means all resources of the direction. */
  readonly services: readonly string[];
  readonly path: readonly Field[];
  /** The new value of the field, in the JSON form of protobuf. Undefined removes the field. */
  readonly value: unknown;
}

/**
 * Creates the extension that sets or removes fields of Envoy's resources.
 *
 * @throws {RollcallError} for invalid arguments
 */
export function propertyOverride(given: EnvoyExtension): Extension {
  const patches = (decodeArguments(Arguments, given).Patches ?? []).map((patch, index) => {
    try {
      return parsePatch(patch);
    } catch (error) {
      throw refused(`invalid Patches[${index}]: ${messageOf(error)}`);
    }
  });
  if (patches.length === 0) throw refused("at least one patch is required");
  return { apply: (messages, proxy) => applyPatches(patches, messages, proxy) };
}

function parsePatch({ ResourceFilter, Op, Path, Value }: Static<typeof PatchArgument>): Patch {
  const { ResourceType: resourceType, TrafficDirection: direction, Services } = ResourceFilter;
  requireOneOf("ResourceType", resourceType, Object.keys(RESOURCE_TYPES));
  requireOneOf("TrafficDirection", direction, DIRECTIONS);
  requireOneOf("Op", Op, ["add", "remove"]);
  const services = (Services ?? []).map(nameOfService);
  if (services.includes("")) throw refused("service name is required");
  if (services.length > 0 && direction === "inbound") {
    throw refused("Services is only valid when TrafficDirection is outbound");
  }
  if ((Op === "add") === (Value === null)) {
    throw refused("add requires a Value, and remove must not have one");
  }
  const type = RESOURCE_TYPES[resourceType] ?? "";
  const path: Field[] = [];
  for (const name of Path.replace(/^\/+/, "").split("/")) {
    const outer = path.at(-1);
    path.push(fieldOf(outer === undefined ? typeOf(type) : messageIn(outer), name));
  }
  const value = Op === "add" ? jsonOfValue(path.at(-1) as Field, Value) : undefined;
  // Encoding the value once finds numbers that are out of range.
  encodeMessage(type, withValue({}, path, value) as Message);
  return { resourceType, direction, services, path, value };
}

function fieldOf({ name: type, fieldsArray }: Type, name: string): Field {
  const field = fieldsArray.find((one) => one.name === name);
  if (field !== undefined) return field.resolve();
  const names = fieldsArray.map((one) => one.name).join(", ");
  throw refused(`no match for field '${name}': ${type} has ${names}`);
}

const DURATION = ".google.protobuf.Duration";
const WRAPPER = /^\.google\.protobuf\.(Bool|String|Float|Double|U?Int\d\d)Value$/;
/** Matches the protobuf types whose JSON has no fields that a patch could name. */
const OPAQUE = /^\.google\.protobuf\.(Any|Struct|Timestamp|(List|Bytes)?Value)$/;

function messageIn({ name, repeated, map, resolvedType: type }: Field): Type {
  if (type instanceof protobuf.Type && !repeated && !map && !OPAQUE.test(type.fullName)) {
    return type;
  }
  throw refused(`a patch cannot reach the members of '${name}'`);
}

/**
 * Converts the value of a patch to the JSON form of protobuf. A map replaces a whole message, and
 * contains only scalars.
 */
function jsonOfValue(field: Field, value: unknown): unknown {
  if (typeof value !== "object" || Array.isArray(value)) return jsonOfScalar(field, value);
  const type = messageIn(field);
  return Object.entries(value ?? {}).reduce(
    (json, [name, inner]) => {
      const member = fieldOf(type, name);
      return withValue(json, [member], jsonOfScalar(member, inner));
    },
    jsonOfFields(type, {}),
  );
}

function jsonOfScalar(field: Field, value: unknown): unknown {
  const { name, type, resolvedType, repeated, map } = field;
  if (!repeated && !map) {
    if (resolvedType instanceof protobuf.Type && WRAPPER.test(resolvedType.fullName)) {
      return jsonOfScalar(fieldOf(resolvedType, "value"), value);
    }
    if (typeof value === "number" && /^(float|double)$/.test(type)) return value;
    if (typeof value === "number" && /^[a-z]+(32|64)$/.test(type)) return Math.trunc(value);
    if (typeof value === "boolean" && type === "bool") return value;
    const names = resolvedType instanceof protobuf.Enum ? Object.keys(resolvedType.values) : [];
    if (typeof value === "string" && (type === "string" || names.includes(value))) return value;
  }
  const kind = repeated ? "list" : map ? "map" : type;
  throw refused(`the Value ${JSON.stringify(value)} does not fit '${name}', which is a ${kind}`);
}

/**
 * Returns the fields of a message from its JSON form, in which a duration is a text, and a wrapper
 * is just its value.
 */
function fieldsOfJson({ fullName }: Type, json: unknown): Message {
  if (json === undefined) return {};
  if (WRAPPER.test(fullName)) return { value: json };
  if (fullName !== DURATION) return json as Message;
  const [seconds, fraction = ""] = (json as string).slice(0, -1).split(".");
  return { seconds: Number(seconds), nanos: Number(fraction.padEnd(9, "0")) };
}

function jsonOfFields({ fullName, fields }: Type, message: Message): unknown {
  if (WRAPPER.test(fullName)) {
    const { type } = fields["value"] as Field;
    return message["value"] ?? (type === "bool" ? false : type === "string" ? "" : 0);
  }
  if (fullName !== DURATION) return message;
  const { seconds = 0, nanos = 0 } = message as Readonly<Record<string, number>>;
  if (nanos < 0 || nanos >= SECOND) throw refused(`nanos ${nanos} is out of range`);
  return `${seconds}.${String(nanos).padStart(9, "0")}s`;
}

/**
 * Returns a changed copy. Creates the messages on the path, and removes the alternatives of each
 * field that it sets.
 */
function withValue(json: unknown, [field, ...rest]: readonly Field[], value: unknown): unknown {
  if (field === undefined) return value;
  if (json === undefined && value === undefined) return undefined;
  const type = field.parent as Type;
  const message = fieldsOfJson(type, json);
  const key = keyIn(message, field.name);
  const inner = withValue(message[key], rest, value);
  const alternatives = inner === undefined ? [] : (field.partOf?.oneof ?? []);
  const replaced = [key, ...alternatives.map((name) => keyIn(message, name))];
  const kept = Object.entries(message).filter(([name]) => !replaced.includes(name));
  const all = inner === undefined ? kept : [...kept, [key, inner] as const];
  return jsonOfFields(type, Object.fromEntries(all));
}

/**
 * Returns the upstream of each cluster, route and listener, by the name of the resource. That of a
 * listener lacks its address.
 */
const servicesByResource = (proxy: ProxySnapshot): ReadonlyMap<string, string> =>
  new Map(
    allUpstreams(proxy).flatMap((one) =>
      [
        upstreamName(one.upstream),
        ...targetClusters(one).flatMap(({ name, target }) => [name, clusterName(one, target.ID)]),
      ].map((name) => [name, one.upstream.DestinationName] as const),
    ),
  );

function applyPatches(
  patches: readonly Patch[],
  messages: ResourceMessages,
  proxy: ProxySnapshot,
): ResourceMessages {
  const services = servicesByResource(proxy);
  const patch = <M>(message: M, type: string, direction: string | undefined, name = ""): M =>
    patches
      .filter((one) => one.resourceType === type && one.direction === direction)
      .filter((one) => one.services.length === 0 || one.services.includes(services.get(name) ?? ""))
      .reduce((json, { path, value }) => withValue(json, path, value) as M, message);

  /** Patches a resource that is a field of another resource. */
  const patchInner = <M extends Message>(outer: M, field: string, ...rest: Selection): M => {
    const key = keyIn(outer, field);
    return outer[key] === undefined ? outer : { ...outer, [key]: patch(outer[key], ...rest) };
  };

  const withInboundRoutes = (listener: TypedMessage): TypedMessage =>
    changeFilters(
      listener,
      (filters) =>
        changeHttp(filters, (http) => patchInner(http, "route_config", "route", "inbound")) ??
        filters,
    );

  const nameOf = (message: Message): string => String(message["cluster_name"] ?? message["name"]);
  return {
    ...messages,
    cluster: messages.cluster.map((one, index) => {
      const selection = [index === 0 ? "inbound" : "outbound", nameOf(one)] as const;
      const cluster = patch(one, "cluster", ...selection);
      return patchInner(cluster, "load_assignment", ASSIGNMENT, ...selection);
    }),
    endpoints: messages.endpoints.map((one) => patch(one, ASSIGNMENT, "outbound", nameOf(one))),
    routes: messages.routes.map((one) => patch(one, "route", "outbound", nameOf(one))),
    listener: messages.listener.map((one, index) => {
      const listener = index === 0 ? withInboundRoutes(one) : one;
      return patch(
        listener,
        "listener",
        directionOfListener(one, index),
        nameOf(one).split(":")[0],
      );
    }),
  };
}

type Selection = readonly [type: string, direction: string, name?: string];
