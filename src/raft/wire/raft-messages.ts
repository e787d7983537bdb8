/**
 * Messages between servers, as in hashicorp/raft 1.5 (net_transport.go and commands.go).
 *
 *     request    u8 type │ map │ for installSnapshot: Size raw bytes
 *     response   text error, "" = none │ map, or nil
 *
 * A connection carries requests in one direction, and the responses in the same order in the other
 * (raft-stream.ts).
 */
import {
  bool,
  bytes,
  codecOf,
  int64,
  list,
  malformed,
  MsgpackWriter,
  nullable,
  omitEmpty,
  struct,
  text,
  uint64,
  type Codec,
  type Fields,
  type MsgpackReader,
  type ValueOf,
} from "../../encoding/msgpack/index.ts";
import { LOG_ENTRY } from "./log-entry.ts";

/**
 * The position is the type byte: append only. Servers before raft 1.7 close the connection on
 * `requestPreVote`.
 */
const RAFT_COMMANDS = [
  "appendEntries",
  "requestVote",
  "installSnapshot",
  "timeoutNow",
  "requestPreVote",
] as const;
export type RaftCommand = (typeof RAFT_COMMANDS)[number];

/** The only Raft protocol version that Consul 1.16 supports. */
export const RAFT_PROTOCOL_VERSION = 3;

/**
 * The field that every message has. hashicorp/raft answers `installSnapshot` and `timeoutNow` with
 * the version 0.
 */
const HEADER = { ProtocolVersion: int64 } as const;

/** ID and "ip:port" of the sender. Omitted if empty. */
const SENDER = { ID: omitEmpty(bytes), Addr: omitEmpty(bytes) } as const;

/** The schema of each request. `Leader` and `Candidate` are the bytes of the sender's "ip:port". */
const REQUESTS = {
  appendEntries: struct({
    ...HEADER,
    ...SENDER,
    Term: uint64,
    Leader: bytes,
    PrevLogEntry: uint64,
    PrevLogTerm: uint64,
    /**
     * The entries to append. Null in a heartbeat, and empty if the request only carries a commit
     * index.
     */
    Entries: nullable(list(LOG_ENTRY)),
    LeaderCommitIndex: uint64,
    /** Extension of Rollcall: the index that a current follower has applied. Omitted if 0. */
    ReadIndex: omitEmpty(uint64),
  }),
  requestVote: struct({
    ...HEADER,
    ...SENDER,
    Term: uint64,
    Candidate: bytes,
    LastLogIndex: uint64,
    LastLogTerm: uint64,
    /**
     * Whether the leader requested this election. Voters then do not refuse because they have a
     * leader.
     */
    LeadershipTransfer: bool,
  }),
  installSnapshot: struct({
    ...HEADER,
    ...SENDER,
    SnapshotVersion: int64,
    Term: uint64,
    Leader: bytes,
    LastLogIndex: uint64,
    LastLogTerm: uint64,
    /** The addresses of the voters as `encodePeers` writes them, for protocol versions below 3. */
    Peers: bytes,
    Configuration: bytes,
    ConfigurationIndex: uint64,
    /** Size of the snapshot that follows. */
    Size: int64,
  }),
  /**
   * Asks for an election at once. `Term` is an extension of Rollcall: the leader's term, which
   * reveals a late request. It is omitted if it is 0.
   */
  timeoutNow: struct({ ...HEADER, ...SENDER, Term: omitEmpty(uint64) }),
  /** A pre-vote, which hashicorp/raft has had since version 1.7. */
  requestPreVote: struct({
    ...HEADER,
    ID: bytes,
    Addr: bytes,
    Term: uint64,
    LastLogIndex: uint64,
    LastLogTerm: uint64,
  }),
} as const;

/** The ID of the server that responds. It is omitted if it is empty. */
const RESPONDER = { ...HEADER, ID: omitEmpty(bytes) } as const;

const RESPONSES = {
  appendEntries: struct({
    ...RESPONDER,
    Term: uint64,
    /** The receiver's last index before the request, at which the leader can continue. */
    LastLog: uint64,
    Success: bool,
    /**
     * Whether the leader should retry at once, because the request failed only for logs that do not
     * match.
     */
    NoRetryBackoff: bool,
    /**
     * Extension of Rollcall: the receiver's term at `PrevLogEntry`, and its first index. Omitted if
     * 0.
     */
    ConflictTerm: omitEmpty(uint64),
    ConflictIndex: omitEmpty(uint64),
    /** Extension of Rollcall: the receiver is stalled or damaged. Omitted if false. */
    Impaired: omitEmpty(bool),
  }),
  requestVote: struct({ ...RESPONDER, Term: uint64, Peers: nullable(bytes), Granted: bool }),
  installSnapshot: struct({ ...RESPONDER, Term: uint64, Success: bool }),
  timeoutNow: struct(HEADER),
  requestPreVote: struct({
    ...RESPONDER,
    Term: uint64,
    Granted: bool,
    /** Extension of Rollcall: the receiver follows the candidate in `Term`. Omitted if false. */
    Follower: omitEmpty(bool),
  }),
} as const;

type Requests = { readonly [K in RaftCommand]: ValueOf<(typeof REQUESTS)[K]> };
type Responses = { readonly [K in RaftCommand]: ValueOf<(typeof RESPONSES)[K]> };
export type RaftRequest = {
  readonly [K in RaftCommand]: Readonly<{ kind: K; body: Requests[K] }>;
}[RaftCommand];
/**
 * The response to a request of any kind. If the handler fails, `body` is null and `error` contains
 * the reason.
 */
export type RaftResponse = {
  readonly [K in RaftCommand]: Readonly<{ kind: K; error: string; body: Responses[K] | null }>;
}[RaftCommand];

const REQUEST_CODECS = codecs(REQUESTS) as { readonly [K in RaftCommand]: Codec<Requests[K]> };
const RESPONSE_CODECS = codecs(
  Object.fromEntries(Object.entries(RESPONSES).map(([kind, body]) => [kind, nullable(body)])),
) as unknown as { readonly [K in RaftCommand]: Codec<Responses[K] | null> };
const ERROR_TEXT = codecOf(text);

/**
 * The writer for all messages. They share one, because a buffer that grows needs several times the
 * size of its content.
 */
const writer = new MsgpackWriter();

/**
 * Encodes a request as its type byte and its msgpack body. The bytes of a snapshot are not
 * included, because they follow the request.
 */
export function encodeRaftRequest({ kind, body }: RaftRequest): Uint8Array {
  const into = writer.reset();
  into.byte(RAFT_COMMANDS.indexOf(kind));
  (REQUEST_CODECS[kind] as Codec<typeof body>).write(into, body);
  return into.finish();
}

export function encodeRaftResponse({ kind, error, body }: RaftResponse): Uint8Array {
  const into = writer.reset();
  ERROR_TEXT.write(into, error);
  (RESPONSE_CODECS[kind] as Codec<typeof body>).write(into, body);
  return into.finish();
}

/**
 * Decodes a request of any kind.
 *
 * @param from positioned at the type byte
 */
export function readRaftRequest(from: MsgpackReader): RaftRequest {
  const kind = readRaftCommand(from);
  return { kind, body: REQUEST_CODECS[kind].read(from) } as RaftRequest;
}

export function readRaftCommand(from: MsgpackReader): RaftCommand {
  const kind = RAFT_COMMANDS[from.peek()];
  if (kind === undefined) throw malformed(`unknown rpc type ${from.peek()}`);
  from.offset += 1;
  return kind;
}

export function readRaftResponse(kind: RaftCommand, from: MsgpackReader): RaftResponse {
  const error = ERROR_TEXT.read(from);
  return { kind, error, body: RESPONSE_CODECS[kind].read(from) } as RaftResponse;
}

function codecs(schemas: Fields): Readonly<Record<string, Codec<unknown>>> {
  return Object.fromEntries(Object.entries(schemas).map(([kind, of]) => [kind, codecOf(of)]));
}
