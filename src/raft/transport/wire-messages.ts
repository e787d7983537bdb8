/** Conversion of messages to and from the format of hashicorp/raft. */
import { RollcallError, unreachable } from "../../errors/index.ts";
import type { Peer } from "../api.ts";
import { decodeConfiguration, encodeConfiguration, votersOf } from "../core/configuration.ts";
import { NO_DATA, type Entry } from "../core/entry.ts";
import { isHeartbeat, type Request, type Response } from "../core/messages.ts";
import {
  encodePeers,
  LOG_TYPES,
  RAFT_PROTOCOL_VERSION,
  type LogEntry,
  type RaftRequest,
  type RaftResponse,
} from "../wire/index.ts";

const SNAPSHOT_VERSION = 1;
/**
 * The largest number of msgpack elements in a configuration, which is enough for 4,000 servers. A
 * limit is needed because the configuration in InstallSnapshot is decoded before its sender is
 * checked.
 */
const CONFIGURATION_ELEMENTS_MAX = 16_384;
const HEADER = { ProtocolVersion: RAFT_PROTOCOL_VERSION } as const;

/**
 * Converts a request of the core into the format of hashicorp/raft.
 *
 * @param self the sender
 */
export function toWireRequest(request: Request, self: Peer): RaftRequest {
  const address = Buffer.from(self.address);
  const sender = { ...HEADER, ID: Buffer.from(self.id), Addr: address };

  switch (request.kind) {
    case "appendEntries": {
      const body = {
        ...sender,
        Term: request.term,
        Leader: address,
        PrevLogEntry: request.previousIndex,
        PrevLogTerm: request.previousTerm,
        Entries: isHeartbeat(request) ? null : request.entries.map(toWireEntry),
        LeaderCommitIndex: request.commitIndex,
        ReadIndex: request.readIndex ?? 0,
      };
      return { kind: "appendEntries", body };
    }
    case "requestVote": {
      const { term, lastIndex, lastTerm, reason } = request;
      const body = {
        ...sender,
        Term: term,
        Candidate: address,
        LastLogIndex: lastIndex,
        LastLogTerm: lastTerm,
        LeadershipTransfer: reason === "transfer",
      };
      return { kind: "requestVote", body };
    }
    case "preVote": {
      const { term, lastIndex, lastTerm } = request;
      const body = { ...sender, Term: term, LastLogIndex: lastIndex, LastLogTerm: lastTerm };
      return { kind: "requestPreVote", body };
    }
    case "installSnapshot": {
      const voters = votersOf(request.configuration).map((voter) => voter.address);
      const body = {
        ...sender,
        SnapshotVersion: SNAPSHOT_VERSION,
        Term: request.term,
        Leader: address,
        LastLogIndex: request.lastIndex,
        LastLogTerm: request.lastTerm,
        Peers: encodePeers(voters),
        Configuration: encodeConfiguration(request.configuration),
        ConfigurationIndex: request.configurationIndex,
        Size: request.sizeBytes,
      };
      return { kind: "installSnapshot", body };
    }
    case "timeoutNow":
      return { kind: "timeoutNow", body: { ...sender, Term: request.term } };
    default:
      return unreachable(request);
  }
}

/**
 * Converts a request in the format of hashicorp/raft into that of the core.
 *
 * @throws {RollcallError} `wire/malformed`
 */
export function fromWireRequest({ kind, body }: RaftRequest): Request {
  const sender = Buffer.from(body.ID).toString();
  if (sender === "") {
    throw new RollcallError("wire/malformed", "the request doesn't have its sender's ID");
  }

  switch (kind) {
    case "appendEntries":
      return {
        kind,
        term: body.Term,
        leader: sender,
        previousIndex: body.PrevLogEntry,
        previousTerm: body.PrevLogTerm,
        entries: (body.Entries ?? []).map(fromWireEntry),
        commitIndex: body.LeaderCommitIndex,
        ...(body.ReadIndex > 0 && { readIndex: body.ReadIndex }),
      };
    case "requestVote":
      return {
        kind,
        term: body.Term,
        candidate: sender,
        lastIndex: body.LastLogIndex,
        lastTerm: body.LastLogTerm,
        reason: body.LeadershipTransfer ? "transfer" : "timeout",
      };
    case "requestPreVote":
      return {
        kind: "preVote",
        term: body.Term,
        candidate: sender,
        lastIndex: body.LastLogIndex,
        lastTerm: body.LastLogTerm,
        reason: "timeout",
      };
    case "installSnapshot":
      return {
        kind,
        term: body.Term,
        leader: sender,
        lastIndex: body.LastLogIndex,
        lastTerm: body.LastLogTerm,
        configuration: decodeConfiguration(body.Configuration, CONFIGURATION_ELEMENTS_MAX),
        configurationIndex: body.ConfigurationIndex,
        sizeBytes: body.Size,
      };
    case "timeoutNow":
      return { kind, term: body.Term, leader: sender };
    default:
      return unreachable(kind);
  }
}

/**
 * Converts a response of the core into the format of hashicorp/raft.
 *
 * @param ID the bytes of this server's ID
 */
export function toWireResponse(response: Response, ID: Uint8Array): RaftResponse {
  switch (response.kind) {
    case "appendEntries": {
      const { term, success, lastIndex, conflict } = response;
      const body = {
        ...HEADER,
        ID,
        Term: term,
        LastLog: lastIndex,
        Success: success,
        NoRetryBackoff: !success,
        ConflictTerm: conflict?.term ?? 0,
        ConflictIndex: conflict?.firstIndex ?? 0,
        Impaired: response.isImpaired === true,
      };
      return { kind: "appendEntries", error: "", body };
    }
    case "requestVote": {
      const { term: Term, granted: Granted } = response;
      return {
        kind: "requestVote",
        error: "",
        body: { ...HEADER, ID, Term, Granted, Peers: null },
      };
    }
    case "preVote": {
      const { term: Term, granted: Granted } = response;
      const body = { ...HEADER, ID, Term, Granted, Follower: response.isFollower === true };
      return { kind: "requestPreVote", error: "", body };
    }
    case "installSnapshot": {
      const { term: Term, success: Success } = response;
      return {
        kind: "installSnapshot",
        error: "",
        body: { ProtocolVersion: 0, ID, Term, Success },
      };
    }
    case "timeoutNow":
      return { kind: "timeoutNow", error: "", body: { ProtocolVersion: 0 } };
    default:
      return unreachable(response);
  }
}

/**
 * Converts a response in the format of hashicorp/raft into that of the core.
 *
 * @param asked the server for which the request was meant
 * @throws {RollcallError} `wire/malformed` with the error that the other server reports, or if
 *   another server has responded
 */
export function fromWireResponse({ kind, error, body }: RaftResponse, asked: Peer): Response {
  if (body === null || error !== "") {
    throw new RollcallError("wire/malformed", error === "" ? "response without a body" : error);
  }
  if (kind !== "timeoutNow") requireResponder(body.ID, asked);

  switch (kind) {
    case "appendEntries": {
      const { Term: term, Success: success, LastLog: lastIndex } = body;
      const conflict = { term: body.ConflictTerm, firstIndex: body.ConflictIndex };
      const response = { kind, term, success, lastIndex };
      if (body.Impaired) return { ...response, isImpaired: true };
      return conflict.firstIndex > 0 ? { ...response, conflict } : response;
    }
    case "requestVote":
      return { kind, term: body.Term, granted: body.Granted };
    case "requestPreVote": {
      const response = { kind: "preVote", term: body.Term, granted: body.Granted } as const;
      return body.Follower ? { ...response, isFollower: true } : response;
    }
    case "installSnapshot":
      return { kind, term: body.Term, success: body.Success };
    case "timeoutNow":
      return { kind };
    default:
      return unreachable(kind);
  }
}

/**
 * Refuses the response of a new server at the address of an earlier one. The new server knows
 * neither the term nor the entries of its predecessor, so it must not vote or acknowledge for it.
 * hashicorp/raft responds to InstallSnapshot without an ID.
 */
function requireResponder(responder: Uint8Array, { id, address }: Peer): void {
  const actual = Buffer.from(responder).toString();
  if (actual === "" || actual === id) return;
  throw new RollcallError("wire/malformed", `${address} now belongs to ${actual}, not to ${id}`);
}

function toWireEntry({ index, term, type, data, extensions }: Entry): LogEntry {
  const isEmpty = data.byteLength === 0 && type !== "command";
  return {
    Index: index,
    Term: term,
    Type: LOG_TYPES.indexOf(type),
    Data: isEmpty ? null : data,
    Extensions: extensions ?? null,
  };
}

function fromWireEntry({ Index, Term, Type, Data, Extensions }: LogEntry): Entry {
  const type = LOG_TYPES[Type];
  if (type === undefined) {
    throw new RollcallError("wire/malformed", `unknown log entry type ${Type}`);
  }
  const entry = { index: Index, term: Term, type, data: Data ?? NO_DATA };
  return Extensions === null ? entry : { ...entry, extensions: Extensions };
}
