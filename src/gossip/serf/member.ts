/** A member with its tags and status, derived from memberlist's member. */
import type { GossipMember } from "../index.ts";
import { refused } from "../../errors/index.ts";
import {
  decodeTags,
  MEMBER_STATUSES,
  type Member,
  type MemberStatus,
  type Tags,
} from "./wire/index.ts";
import type { NodeState } from "../wire/index.ts";

/** A member with its tags and its status. It is immutable: each change creates a new object. */
export interface SerfMember {
  readonly name: string;
  /** The member's IP address in 4 or 16 bytes, as it was received. */
  readonly addr: Uint8Array;
  readonly port: number;
  readonly tags: Tags;
  readonly status: MemberStatus;
  /** Whether it was forced to leave before its failure was detected, and so was never `failed`. */
  readonly isForcedOut?: true;
  readonly protocolMin: number;
  readonly protocolMax: number;
  readonly protocolCur: number;
  readonly delegateMin: number;
  readonly delegateMax: number;
  readonly delegateCur: number;
}

/** A node that wants to join, or that another cluster reports. */
export interface Candidate {
  readonly name: string;
  readonly addr: Uint8Array;
  readonly port: number;
  readonly tags: Tags;
  /** The member's state in memberlist. A "dead" or "suspect" member may be alive. */
  readonly state: NodeState;
}

export const ADDRESS_BYTES = [4, 16];
const NO_TAGS: Tags = Object.freeze({});

/** Converts a member of memberlist into one of Serf. Invalid tags are treated as none. */
export function memberOf(node: GossipMember, status: MemberStatus): SerfMember {
  const { name, addr, port, vsn } = node;
  const [protocolMin = 0, protocolMax = 0, protocolCur = 0] = vsn;
  const [delegateMin = 0, delegateMax = 0, delegateCur = 0] = vsn.subarray(3);
  return {
    name,
    addr,
    port,
    tags: tagsOf(node),
    status,
    protocolMin,
    protocolMax,
    protocolCur,
    delegateMin,
    delegateMax,
    delegateCur,
  };
}

/**
 * Returns the node as passed to `checkMerge`.
 *
 * @throws {RollcallError} `request/refused` for an invalid address
 */
export function candidateOf(node: GossipMember): Candidate {
  const { name, addr, port, state } = node;
  if (!ADDRESS_BYTES.includes(addr.length)) {
    const text = `IP byte length is invalid: ${addr.length} bytes is not either 4 or 16`;
    throw refused(text);
  }
  return { name, addr, port, tags: tagsOf(node), state };
}

/** Returns the member as encoded in a conflict response. */
export function wireMemberOf(member: SerfMember): Member {
  return {
    Name: member.name,
    Addr: member.addr,
    Port: member.port,
    Tags: member.tags,
    Status: MEMBER_STATUSES.indexOf(member.status),
    ProtocolMin: member.protocolMin,
    ProtocolMax: member.protocolMax,
    ProtocolCur: member.protocolCur,
    DelegateMin: member.delegateMin,
    DelegateMax: member.delegateMax,
    DelegateCur: member.delegateCur,
  };
}

function tagsOf({ meta }: GossipMember): Tags {
  try {
    return decodeTags(meta);
  } catch {
    return NO_TAGS;
  }
}
