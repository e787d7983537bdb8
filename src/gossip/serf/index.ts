/**
 * Serf 0.9 on top of memberlist's gossip: members with tags, user events, queries, key rotation,
 * network coordinates and a snapshot for rejoining. Independent of Consul. Read serf.ts first.
 */
export { Serf, startSerf } from "./serf.ts";
export type { SerfState, SerfStats } from "./serf.ts";
export type { SerfOptions, SerfSettings } from "./options.ts";
export type { CoalesceTiming } from "./coalescer.ts";
export type {
  MemberEvent,
  MemberEventKind,
  QueryEvent,
  SerfEvent,
  SerfListener,
  SerfUserEvent,
} from "./events.ts";
export type { IncomingQuery } from "./incoming-query.ts";
export type { KeyOutcome, KeyRequestOptions } from "./key-manager.ts";
export { wireMemberOf, type Candidate, type SerfMember } from "./member.ts";
export type { OldEvents } from "./delegate.ts";
export type { CompilePattern, QueryParams } from "./queries.ts";
export type { QueryReply, RunningQuery } from "./running-query.ts";
