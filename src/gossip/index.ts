/**
 * SWIM membership with Lifeguard, compatible with memberlist 0.2. Usable without Serf and Consul:
 * call `startGossip` with a delegate. Read membership.ts for the rules, gossip.ts for how the
 * components work together.
 */
export { startGossip, requireValidMemberName } from "./gossip.ts";
export {
  LAN_PROFILE,
  LOCAL_PROFILE,
  WAN_PROFILE,
  type MemberList,
  type SurveyLimits,
} from "./gossip-options.ts";
export type { Gossip, GossipDelegate, GossipOptions, GossipProfile } from "./gossip-options.ts";
export { parseJoinAddress } from "./join.ts";
export { Keyring } from "./keyring.ts";
export { addressOf, NAME_MAX_CHARS } from "./member.ts";
export type { GossipMember } from "./member.ts";
export { retransmitLimit, TransmitQueue } from "./transmit-queue.ts";
export type { Take, Transmission } from "./transmit-queue.ts";
export type { MemberAddress } from "./member.ts";
export type { GossipNetwork } from "./gossip-options.ts";
