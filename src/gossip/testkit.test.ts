import { expect, test } from "vitest";
import type { Instant } from "../platform/index.ts";
import { encodeGossipMessage, type MemberMessage } from "./wire/index.ts";
import { SharedMemberCache } from "./testkit.ts";
import type { GossipMember } from "./member.ts";

const BYTES = { Meta: Uint8Array.of(1, 2), Vsn: Uint8Array.of(1, 5, 2, 2, 5, 4) };

function member(over: Partial<GossipMember> = {}): GossipMember {
  const addr = Uint8Array.of(10, 0, 0, 1);
  const { Meta: meta, Vsn: vsn } = BYTES;
  return { name: "a", addr, port: 7946, meta, vsn, state: "alive", incarnation: 3, ...over };
}

test("returns one object for equal members", () => {
  const cache = new SharedMemberCache([], 0 as Instant);
  const first = cache.deduplicate(member());
  expect(cache.deduplicate(member())).toBe(first);
});

test.each([
  { state: "suspect" },
  { incarnation: 4 },
  { port: 1 },
  { addr: Uint8Array.of(10, 0, 0, 2) },
  { meta: Uint8Array.of(1, 3) },
  { vsn: Uint8Array.of(1, 5, 3, 2, 5, 4) },
] as const)("does not share a member that differs in %o", (over) => {
  const cache = new SharedMemberCache([], 0 as Instant);
  const first = cache.deduplicate(member());
  const other = member(over);
  expect(cache.deduplicate(other)).toBe(other);
  expect(cache.deduplicate(member())).toBe(first);
});

const suspect = { kind: "suspect", body: { Incarnation: 3, Node: "a", From: "b" } } as const;
const alive = {
  kind: "alive",
  body: { Incarnation: 3, Node: "a", Addr: Uint8Array.of(10, 0, 0, 1), Port: 7946, ...BYTES },
} as const;
const MEMBER_MESSAGES: readonly MemberMessage[] = [
  suspect,
  { ...suspect, kind: "dead" },
  { ...suspect, body: { ...suspect.body, Incarnation: 4 } },
  { ...suspect, body: { ...suspect.body, From: "c" } },
  alive,
  { ...alive, body: { ...alive.body, Incarnation: 4 } },
  { ...alive, body: { ...alive.body, Port: 1 } },
  { ...alive, body: { ...alive.body, Addr: Uint8Array.of(10, 0, 0, 2) } },
  { ...alive, body: { ...alive.body, Meta: Uint8Array.of(1) } },
  { ...alive, body: { ...alive.body, Vsn: Uint8Array.of(1) } },
];

test("returns the same encoding for equal messages", () => {
  const cache = new SharedMemberCache([], 0 as Instant);
  const encodeShared = (message: MemberMessage) =>
    cache.encode("a", message, (each) => encodeGossipMessage(each));
  const first = MEMBER_MESSAGES.map(encodeShared);
  expect(first).toEqual(MEMBER_MESSAGES.map((message) => encodeGossipMessage(message)));
  expect(new Set(first).size).toBe(MEMBER_MESSAGES.length);
  for (const message of MEMBER_MESSAGES) {
    expect(encodeShared(structuredClone(message))).toBe(encodeShared(message));
  }
});

test("keeps only the latest messages of each member", () => {
  const cache = new SharedMemberCache([], 0 as Instant);
  let encodedCount = 0;
  const encodeSuspect = (Incarnation: number) => {
    cache.encode("a", { ...suspect, body: { ...suspect.body, Incarnation } }, (message) => {
      encodedCount += 1;
      return encodeGossipMessage(message);
    });
  };
  for (let i = 0; i < 100; i += 1) encodeSuspect(i);
  encodeSuspect(99);
  expect(encodedCount).toBe(100);
  encodeSuspect(0);
  expect(encodedCount).toBe(101);
});
