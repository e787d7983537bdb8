/** The methods that a server decodes and responds to, by their names in Consul's protocol. */
import { refused } from "../../errors/index.ts";
import { checkRequest } from "../../limits/index.ts";
import { isScopeField, requireLocalScope } from "../../model/index.ts";
import { MsgpackReader, type MsgpackWriter } from "../../encoding/msgpack/index.ts";
import { CONFIG_ENTRY_ALIASES } from "./config-entry.ts";
import { DERIVED_METHODS } from "./derived.ts";
import type { Encoding, Method, MethodAlias, ServerMethod } from "./method.ts";
import { isForNewClients } from "./new-client.ts";
import { OPERATOR_ALIASES } from "./operator.ts";
import type { PushStream } from "./server-hooks.ts";
import { METHODS, type MethodName, type RpcHandlers, type ServerCodec } from "./table.ts";
import { UNSUPPORTED_METHODS } from "./unsupported.ts";

type Definition = Encoding<unknown, unknown> &
  Partial<Method<unknown, unknown> & ServerMethod<unknown, unknown> & MethodAlias<string>>;

function serverCodec(name: string, definition: Definition): ServerCodec {
  const { args, reply } = definition;
  const { rate, priority } = METHODS[(definition.target ?? name) as MethodName];
  return {
    rate,
    priority,
    args: args.codec,
    reply: reply.codec,
    toWire: reply.toWire?.bind(reply),
    omitsZerosFor: definition.omitsZerosFor?.bind(definition),
    kind: definition.isQuery && !definition.hasLargeArgs ? "query" : "write",
    respond: (server, wire, signal, origin, stream) => {
      const given = args.fromWire(wire);
      if (definition.handle !== undefined) {
        return definition.handle(server.hooks, given, signal, stream);
      }
      const method = (definition.target ?? definition.targetFor?.(wire) ?? name) as MethodName;
      return server.call(method, given as never, { signal, origin });
    },
  };
}

function variantCodecs([target, definition]: readonly [string, Definition]) {
  const { variant, args } = definition;
  if (variant === undefined) return [];
  const fromWire = (wire: unknown) => ({
    ...(args.fromWire(wire) as object),
    [variant.flag]: true,
  });
  return [
    [variant.name, serverCodec(target, { ...definition, args: { ...args, fromWire } })] as const,
  ];
}

const SERVER_CODECS: ReadonlyMap<string, ServerCodec> = new Map([
  ...Object.entries({ ...METHODS, ...OPERATOR_ALIASES, ...CONFIG_ENTRY_ALIASES } as Readonly<
    Record<string, Definition>
  >)
    .filter(([, { wireName }]) => wireName === undefined)
    .map(([name, definition]) => [name, serverCodec(name, definition)] as const),
  ...Object.entries(METHODS as Readonly<Record<string, Definition>>).flatMap(variantCodecs),
  ...Object.entries(DERIVED_METHODS).map(
    ([name, codec]) => [name, { ...codec, kind: "query" }] as const,
  ),
  ...Object.entries(UNSUPPORTED_METHODS),
]);
const serviceOf = (method: string): string => method.slice(0, method.lastIndexOf("."));

/**
 * The methods that a connection may call. "new-client": only those for client agents without a
 * certificate. "all": all others.
 */
export type MethodScope = "new-client" | "all";

const SERVICES: ReadonlySet<string> = new Set(
  [...SERVER_CODECS.keys()].filter((name) => !isForNewClients(name)).map(serviceOf),
);

/**
 * Returns the codec of the method that a request names.
 *
 * @throws {RollcallError} `request/refused` for an unknown name, with the text of Go's net/rpc
 */
export function serverCodecOf(name: string, scope: MethodScope = "all"): ServerCodec {
  const found = SERVER_CODECS.get(name);
  if (found !== undefined && isForNewClients(name) === (scope === "new-client")) return found;
  if (!name.includes(".")) throw refused(`rpc: service/method request ill-formed: ${name}`);
  const what = scope === "all" && SERVICES.has(serviceOf(name)) ? "method" : "service";
  throw refused(`rpc: can't find ${what} ${name}`);
}

export interface WriteReply {
  (into: MsgpackWriter): void;
  /** The result of the handler. */
  reply?: unknown;
}
export interface DecodedCall {
  (
    server: RpcHandlers,
    signal: AbortSignal,
    origin?: string,
    stream?: PushStream,
  ): Promise<WriteReply>;
  /** The arguments in Consul's struct. */
  args?: unknown;
}

/**
 * The fields that restrict access, and must therefore not be skipped where a struct does not know
 * them, each with its name in the error.
 */
const RESTRICTIONS: ReadonlyMap<string, string> = new Map([
  ["JWT", "requirements for JWTs"],
  ["EnvoyExtensions", "extensions of Envoy"],
]);

/**
 * Refuses a field of a later Consul without which the request would apply to other records, or
 * allow more. Other unknown fields are skipped.
 */
function checkUnknownField(name: string, from: MsgpackReader): void {
  const restriction = RESTRICTIONS.get(name);
  if (restriction === undefined && !isScopeField(name)) return;
  const value = new MsgpackReader(from.bytes, from.offset);
  if (value.takeNil() || (value.isList() && value.listHeader() === 0)) return;
  if (restriction !== undefined) throw refused(`Invalid ${name}: ${restriction} are not supported`);
  requireLocalScope({ [name]: value.text() });
}

/**
 * Decodes the arguments of a call, and returns the function that runs it.
 *
 * @throws {RollcallError} `wire/malformed` for arguments of another method; `request/…` for a field
 *   that must not be ignored
 */
export function decodeCall(codec: ServerCodec, from: MsgpackReader): DecodedCall {
  from.onUnknownField = checkUnknownField;
  const args = codec.args.read(from);
  const { offset: sizeBytes } = from;
  const { kind = "write" } = codec;
  const call: DecodedCall = async (server, signal, origin, stream) => {
    checkRequest(args, sizeBytes, kind);
    const reply = await codec.respond(server, args, signal, origin, stream);
    // Converts only when it writes, so that waiting replies share a cached result.
    const write: WriteReply = (into) => {
      into.omitsZeros = codec.omitsZerosFor?.(args) === true;
      codec.reply.write(into, codec.toWire === undefined ? reply : codec.toWire(reply, args));
    };
    write.reply = reply;
    return write;
  };
  call.args = args;
  return call;
}

export const findServerCodec = (name: string): ServerCodec | undefined => SERVER_CODECS.get(name);
