/**
 * The encoding of log commands: a type byte and a msgpack or protobuf body (Consul: `MessageType` in agent/structs/structs.go).
 *
 *     0           1
 *     +-+---------+----------------------
 *     |i| type    | body
 *     +-+---------+----------------------
 *
 * `i` (0x80): servers that do not know the type ignore the command. Without the flag, such a server refuses to store the
 * command, because its state would diverge from the others'.
 */
import { messageOf, RollcallError } from "../../errors/index.ts";
import {
  CONFIG_ENTRY_REQUEST,
  AutopilotRequest,
  CoordinateBatch,
  DeregisterRequest,
  ExpireKeysRequest,
  KvsRequest,
  msgpackCodec,
  PeeringKey,
  PeeringWriteRequest,
  PreparedQueryRequest,
  ResourceRequest,
  SecretsWriteRequest,
  ServiceVirtualIp,
  TrustBundleWriteRequest,
  type MessageType,
  RegisterRequest,
  SessionRequest,
  struct,
  SystemMetadataRequest,
  text,
  TombstoneRequest,
  TxnRequest,
  type Codec,
  type Command,
  type SkipsType,
} from "../../model/index.ts";
import { MsgpackReader, MsgpackWriter, ByteArena } from "../../msgpack/index.ts";
import { OPAQUE_RECORD } from "./opaque-record.ts";

type BodyCodec<T> = Pick<Codec<T>, "read" | "write">;

interface Kind {
  readonly code: number;
  readonly codec: BodyCodec<unknown>;
  readonly isIgnorable: boolean;
}

function kind(
  code: number,
  codec: BodyCodec<unknown>,
  unknownTo: "refuse" | "ignore" = "refuse",
): Kind {
  return { code, codec, isIgnorable: unknownTo === "ignore" };
}

const protobufBody = <T>(type: MessageType<T>): BodyCodec<T> => ({
  read: ({ bytes, offset }) => type.decode(bytes.subarray(offset)),
  write: (into, body) => into.bytes(type.encode(body)),
});

const SHORT_DEREGISTER = msgpackCodec(DeregisterRequest);
const FULL_DEREGISTER = msgpackCodec(
  struct(
    "DeregisterRequest",
    { ...DeregisterRequest.properties, PeerName: text() },
    { Token: text() },
  ),
);
/** The first byte of a short request: a MessagePack map with five fields. */
const MAP_OF_FIVE = 0x85;

/** Keeps an empty `PeerName`. Only Consul 1.8 and Rollcall 1.0.0 omit it, and their commands follow another rule (`deregister`). */
const DEREGISTER: BodyCodec<DeregisterRequest> = {
  read: (from) =>
    (from.bytes[from.offset] === MAP_OF_FIVE ? SHORT_DEREGISTER : FULL_DEREGISTER).read(from),
  write: (into, { PeerName, ...body }) =>
    PeerName === undefined
      ? SHORT_DEREGISTER.write(into, body)
      : FULL_DEREGISTER.write(into, { ...body, PeerName }),
};

/** Type 41, the checkpoint of Consul's log verifier, has the ignore flag and no effect. */
const KINDS: { readonly [T in Command["type"]]: Kind } = {
  Register: kind(0, msgpackCodec(RegisterRequest)),
  Deregister: kind(1, DEREGISTER),
  KVS: kind(2, msgpackCodec(KvsRequest)),
  Session: kind(3, msgpackCodec(SessionRequest)),
  ACL: kind(4, OPAQUE_RECORD),
  Tombstone: kind(5, msgpackCodec(TombstoneRequest)),
  CoordinateBatchUpdate: kind(6, msgpackCodec(CoordinateBatch), "ignore"),
  PreparedQuery: kind(7, msgpackCodec(PreparedQueryRequest)),
  Txn: kind(8, msgpackCodec(TxnRequest)),
  Autopilot: kind(9, msgpackCodec(AutopilotRequest)),
  ACLBootstrap: kind(11, OPAQUE_RECORD),
  Intention: kind(12, OPAQUE_RECORD),
  ConnectCA: kind(13, OPAQUE_RECORD),
  ACLTokenSet: kind(17, OPAQUE_RECORD),
  ACLTokenDelete: kind(18, OPAQUE_RECORD),
  ACLPolicySet: kind(19, OPAQUE_RECORD),
  ACLPolicyDelete: kind(20, OPAQUE_RECORD),
  ConnectCALeaf: kind(21, OPAQUE_RECORD, "ignore"),
  ConfigEntry: kind(22, CONFIG_ENTRY_REQUEST),
  ACLRoleSet: kind(23, OPAQUE_RECORD),
  ACLRoleDelete: kind(24, OPAQUE_RECORD),
  ACLBindingRuleSet: kind(25, OPAQUE_RECORD),
  ACLBindingRuleDelete: kind(26, OPAQUE_RECORD),
  ACLAuthMethodSet: kind(27, OPAQUE_RECORD),
  ACLAuthMethodDelete: kind(28, OPAQUE_RECORD),
  FederationState: kind(30, OPAQUE_RECORD),
  SystemMetadata: kind(31, msgpackCodec(SystemMetadataRequest)),
  PeeringWrite: kind(35, protobufBody(PeeringWriteRequest)),
  PeeringDelete: kind(36, protobufBody(PeeringKey)),
  PeeringTerminate: kind(37, protobufBody(PeeringKey)),
  TrustBundleWrite: kind(38, protobufBody(TrustBundleWriteRequest)),
  TrustBundleDelete: kind(39, protobufBody(PeeringKey)),
  PeeringSecretsWrite: kind(40, protobufBody(SecretsWriteRequest)),
  Resource: kind(42, protobufBody(ResourceRequest)),
  UpdateVirtualIP: kind(43, msgpackCodec(ServiceVirtualIp)),
  ExpireKeys: kind(120, msgpackCodec(ExpireKeysRequest)),
};

const IGNORE_FLAG = 0x80;
const TYPE_BY_CODE: ReadonlyMap<number, Command["type"]> = new Map(
  (Object.keys(KINDS) as Command["type"][]).map((type) => [KINDS[type].code, type]),
);

/** Raft keeps the encoded commands in memory and drops the oldest first. */
const commandArena = new ByteArena(65_536);
const decodedBytes = new ByteArena();
/** Shared by all commands, so that its buffer grows only once. */
const writer = new MsgpackWriter();

export function encodeCommand(command: Command): Uint8Array {
  const { code, codec, isIgnorable } = KINDS[command.type];
  const into = writer.reset();
  into.byte(isIgnorable ? code | IGNORE_FLAG : code);
  codec.write(into, command.body);
  return into.finish(commandArena);
}

/**
 * More than any command that a server proposes. Limits the memory of a decoded command that another host wrote, together
 * with the limit of a message.
 */
const ELEMENTS_MAX = 2_097_152;

/** Returns why this version cannot apply the command, or undefined. */
export function faultOfCommand(encoded: Uint8Array, skipsType?: SkipsType): string | undefined {
  try {
    decodeCommand(encoded, skipsType);
    return undefined;
  } catch (error) {
    return messageOf(error);
  }
}

/**
 * @returns undefined for an unknown type that may be ignored, or is skipped
 * @throws {RollcallError} `wire/malformed`, also for other unknown types
 */
function typeOf(encoded: Uint8Array, skipsType?: SkipsType): Command["type"] | undefined {
  const [lead] = encoded;
  if (lead === undefined) throw new RollcallError("wire/malformed", "an empty log command");
  const code = lead & ~IGNORE_FLAG;
  const type = TYPE_BY_CODE.get(code);
  if (type !== undefined || (lead & IGNORE_FLAG) !== 0 || skipsType?.(code) === true) return type;
  throw new RollcallError(
    "wire/malformed",
    `unknown log command type ${code}: a newer server wrote it`,
  );
}

/**
 * Decodes a command. The values of keys are views into `encoded`: the store copies those that it keeps.
 *
 * @returns undefined for an unknown type that may be ignored, or is skipped
 * @throws {RollcallError} `wire/malformed`, also for other unknown types
 */
export function decodeCommand(encoded: Uint8Array, skipsType?: SkipsType): Command | undefined {
  const type = typeOf(encoded, skipsType);
  if (type === undefined) return undefined;
  const from = new MsgpackReader(encoded, 1, ELEMENTS_MAX, decodedBytes);
  from.returnsViews = type === "KVS" || type === "Txn";
  return { type, body: KINDS[type].codec.read(from) } as Command;
}
