/** Converts an instance with its node and checks to its protobuf message. Most fields have the same name and type in both. */
import type { Encodable } from "../../grpc/index.ts";
import {
  SECOND,
  transparentSettings,
  type CheckServiceNode,
  type HealthCheck,
} from "../../model/index.ts";
import type * as proto from "./subscribe-proto.ts";

export function instanceMessage(instance: CheckServiceNode): Encodable<proto.Instance> {
  const { Node, Service, Checks } = instance;
  const { Proxy } = Service;
  const extensions = (Proxy.EnvoyExtensions ?? []).map((one) => typedFields(one, NO_EXTENSION));
  return {
    Node: { ...Node, RaftIndex: Node },
    Service: {
      ...Service,
      RaftIndex: Service,
      Scope: {},
      Proxy: {
        ...Proxy,
        Config: structOf(Proxy.Config),
        TransparentProxy: transparentSettings(Proxy),
        AccessLogs: typedFields(Proxy.AccessLogs, NO_ACCESS_LOGS),
        Upstreams: Proxy.Upstreams?.map((one) => ({ ...one, Config: structOf(one.Config) })),
        EnvoyExtensions: extensions.map((one) => ({ ...one, Arguments: structOf(one.Arguments) })),
      },
    },
    Checks: Checks?.map(checkMessage),
  };
}

function checkMessage(check: HealthCheck): Encodable<proto.Check> {
  const { Definition } = check;
  return {
    ...check,
    RaftIndex: check,
    Scope: {},
    Definition: {
      ...Definition,
      Header: mapValues(Definition.Header ?? {}, (Values) => ({ Values })),
      Interval: durationOf(Definition.Interval),
      Timeout: durationOf(Definition.Timeout),
      DeregisterCriticalServiceAfter: durationOf(Definition.DeregisterCriticalServiceAfter),
      TTL: durationOf(Definition.TTL),
    },
  };
}

const NO_ACCESS_LOGS: proto.AccessLogs = {
  Enabled: false,
  DisableListenerLogs: false,
  Type: "",
  Path: "",
  JSONFormat: "",
  TextFormat: "",
};
const NO_EXTENSION = {
  Name: "",
  Required: false,
  Arguments: null as object | null,
  ConsulVersion: "",
  EnvoyVersion: "",
};

/** Reads a free-form block, whose names are in CamelCase or snake_case. A value of another type counts as missing. */
function typedFields<T extends object>(block: unknown, zero: T): T {
  const fold = (name: string): string => name.toLowerCase().replaceAll("_", "");
  const given = new Map(Object.entries(block ?? {}).map(([name, value]) => [fold(name), value]));
  const fields = Object.entries(zero).map(([name, missing]) => {
    const value: unknown = given.get(fold(name));
    return [name, typeof value === typeof missing ? value : missing];
  });
  return Object.fromEntries(fields) as T;
}

const durationOf = (ns: number): proto.Duration => ({
  Seconds: Math.trunc(ns / SECOND),
  Nanos: ns % SECOND,
});

const structOf = (settings: object | null | undefined): proto.Struct | null =>
  settings ? { Fields: mapValues(settings as Record<string, unknown>, valueOf) } : null;

function valueOf(value: unknown): proto.Value {
  if (typeof value === "string") return { Text: value };
  if (typeof value === "boolean") return { Flag: value };
  if (typeof value === "number" || typeof value === "bigint") return { Number: Number(value) };
  if (value instanceof Uint8Array) return { Text: new TextDecoder().decode(value) };
  if (Array.isArray(value)) return { List: { Values: value.map(valueOf) } };
  const Struct = structOf(value as object | null);
  return Struct === null ? { Null: 0 } : { Struct };
}

const mapValues = <From, To>(
  map: Readonly<Record<string, From>>,
  convert: (value: From) => To,
): Record<string, To> =>
  Object.fromEntries(Object.entries(map).map(([key, value]) => [key, convert(value)]));
