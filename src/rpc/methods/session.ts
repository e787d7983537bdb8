/** Session: sessions, which hold locks. */
import { list, Session, SessionRequest, text } from "../../model/index.ts";
import {
  answerCodec,
  convertedQueryArgs,
  listAnswer,
  method,
  query,
  queryArgs,
  requestArgs,
  TEXT_REPLY,
  type ArgsCodec,
  type ReplyCodec,
  type WireAnswer,
} from "./method.ts";
import {
  DEFAULT_QUERY,
  fromMeta,
  toQuery,
  type NodeQuery,
  type QueryOptions,
  type Values,
} from "./query.ts";
import { BLOCKING_READ, WRITE } from "./traits.ts";

export interface SessionQuery extends QueryOptions {
  readonly SessionID: string;
}
export interface SessionRenewal {
  readonly Datacenter: string;
  readonly SessionID: string;
  readonly Token?: string;
}
export interface Sessions {
  readonly Sessions: readonly Session[];
}
export interface RenewedSessions extends Sessions {
  /** The Raft index of the sessions table. */
  readonly Index: number;
}

/**
 * The two fields for the ID of a session. Consul's agents set both, and other clients may set only
 * one.
 */
const ID_FIELDS = { Session: text(), SessionID: text() };
const idOf = ({ Session, SessionID }: Values<typeof ID_FIELDS>): string =>
  SessionID === "" ? Session : SessionID;
const ID_ARGS = convertedQueryArgs<typeof ID_FIELDS, SessionQuery>(ID_FIELDS, {
  toWire: ({ SessionID }) => ({ SessionID, Session: SessionID }),
  fromWire: (wire) => ({ ...toQuery(wire), SessionID: idOf(wire) }),
});
const RENEWAL_ARGS: ArgsCodec<SessionRenewal> = {
  ...ID_ARGS,
  toWire: (renewal, own) => ID_ARGS.toWire({ ...DEFAULT_QUERY, ...renewal }, own),
};

const SESSIONS = listAnswer("Sessions", Session);
const SESSION_LIST = { Sessions: list(Session) };
const RENEWAL_REPLY: ReplyCodec<RenewedSessions, unknown, WireAnswer<typeof SESSION_LIST>> = {
  codec: answerCodec(SESSION_LIST),
  toWire: ({ Sessions, Index }) => ({
    ...fromMeta({ Index, KnownLeader: false, LastContactMs: 0 }),
    // For Consul's agents, null is an unknown session, and an empty list a renewed one.
    Sessions: Sessions.length === 0 ? null : Sessions,
  }),
  fromWire: ({ Sessions, Index }) => ({ Sessions: Sessions ?? [], Index }),
};

export const SESSION = {
  /** Returns the ID of the created or destroyed session. On create, `Session.ID` is ignored. */
  "Session.Apply": method<SessionRequest, string>({
    ...WRITE,
    timer: "session.apply",
    args: requestArgs(SessionRequest),
    reply: TEXT_REPLY,
  }),
  "Session.Get": query<SessionQuery, Sessions>({
    ...BLOCKING_READ,
    args: ID_ARGS,
    reply: SESSIONS,
  }),
  "Session.List": query<QueryOptions, Sessions>({
    ...BLOCKING_READ,
    args: convertedQueryArgs(ID_FIELDS, {
      toWire: () => ({ Session: "", SessionID: "" }),
      fromWire: toQuery,
    }),
    reply: SESSIONS,
  }),
  "Session.NodeSessions": query<NodeQuery, Sessions>({
    ...BLOCKING_READ,
    args: queryArgs({ Node: text() }),
    reply: SESSIONS,
  }),
  /** Restarts the session's TTL. Returns no session if it is unknown. */
  "Session.Renew": method<SessionRenewal, RenewedSessions>({
    ...WRITE,
    priority: "liveness",
    timer: "session.renew",
    isIdempotent: true,
    args: RENEWAL_ARGS,
    reply: RENEWAL_REPLY,
  }),
};
