import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { Instant } from "../platform/index.ts";
import { SimRandom } from "../platform/sim/index.ts";
import type { MemberMessage } from "./wire/index.ts";
import type { GossipMember } from "./member.ts";
import {
  decide,
  Membership,
  type Effect,
  type MembershipOptions,
  type MessageContext,
} from "./membership.ts";

const ADDRESS = Uint8Array.of(10, 0, 0, 1);
const OTHER_ADDRESS = Uint8Array.of(10, 0, 0, 9);
const VSN = Uint8Array.of(1, 5, 2, 2, 5, 4);
const RECLAIM_MS = 30_000;

function parseMember(text: string): GossipMember | undefined {
  if (text === "unknown") return undefined;
  const [state = "", incarnation] = text.split("@");
  return {
    name: "x",
    addr: ADDRESS,
    port: 7946,
    meta: Buffer.from("m"),
    vsn: VSN,
    state: state as GossipMember["state"],
    incarnation: Number(incarnation),
  };
}

/**
 * Parses `alive@3`, `suspect@3` or `dead@3`, with the incarnation. `alive@3 moved` has another
 * address, `alive@3 changed` other metadata.
 */
function parseMessage(text: string): MemberMessage {
  const [message = "", variant] = text.split(" ");
  const [kind, incarnation] = message.split("@");
  const body = { Incarnation: Number(incarnation), Node: "x", From: "c" };
  if (kind === "suspect" || kind === "dead") return { kind, body };
  const Addr = variant === "moved" ? OTHER_ADDRESS : ADDRESS;
  const Meta = Buffer.from(variant === "changed" ? "other" : "m");
  return { kind: "alive", body: { ...body, Addr, Port: 7946, Meta, Vsn: VSN } };
}

function rows(table: string): string[][] {
  const lines = table.split("\n").map((line) => line.trim());
  return lines.filter((line) => line !== "").map((line) => line.split(/\s{2,}/));
}

function contextOf(known: string, more: Partial<MessageContext> = {}): MessageContext {
  const member = parseMember(known);
  return {
    known: member,
    stateAgeMs: 1000,
    isSelf: false,
    isLeaving: false,
    isSuspected: member?.state === "suspect",
    deadNodeReclaimMs: RECLAIM_MS,
    ...more,
  };
}

test.each(
  rows(`
  unknown     alive@1             accept
  unknown     alive@0             ignore
  unknown     suspect@1           ignore
  unknown     dead@1              ignore
  alive@3     alive@2             ignore
  alive@3     alive@3             ignore
  alive@3     alive@3 changed     ignore
  alive@3     alive@4             accept
  alive@3     suspect@2           ignore
  alive@3     suspect@3           accept
  alive@3     suspect@9           accept
  alive@3     dead@2              ignore
  alive@3     dead@3              accept
  suspect@3   alive@3             ignore
  suspect@3   alive@4             accept
  suspect@3   suspect@2           ignore
  suspect@3   suspect@3           confirm
  suspect@3   suspect@9           confirm
  suspect@3   dead@2              ignore
  suspect@3   dead@3              accept
  dead@3      alive@3             ignore
  dead@3      alive@4             accept
  dead@3      suspect@9           ignore
  dead@3      dead@9              ignore
  left@3      alive@3             ignore
  left@3      alive@4             accept
  left@3      suspect@9           ignore
  left@3      dead@9              ignore
  alive@3     alive@9 moved       conflict
  alive@3     alive@1 moved       conflict
  suspect@3   alive@9 moved       conflict
  dead@3      alive@9 moved       conflict
  left@3      alive@1 moved       accept
  alive@3     alive@4294967295    ignore
  alive@3     suspect@4294967295  ignore
  alive@3     dead@4294967295     ignore
`),
)("a member that is %s, message %s: %s", (known, message, decision) => {
  expect(decide(parseMessage(message), contextOf(known))).toBe(decision);
});

test.each(
  rows(`
  alive@3     alive@2             ignore
  alive@3     alive@3             ignore
  alive@3     alive@3 changed     refute
  alive@3     alive@4             refute
  alive@3     alive@9 moved       conflict
  alive@3     suspect@2           ignore
  alive@3     suspect@3           refute
  alive@3     suspect@9           refute
  alive@3     dead@2              ignore
  alive@3     dead@3              refute
  alive@3     dead@9              refute
`),
)("this node is %s, message %s: %s", (known, message, decision) => {
  expect(decide(parseMessage(message), contextOf(known, { isSelf: true }))).toBe(decision);
});

test.each(
  rows(`
  alive@3     alive@9             ignore
  alive@3     dead@3              accept
  left@3      alive@9             ignore
  left@3      suspect@9           ignore
  left@3      dead@9              ignore
`),
)("this node is leaving, %s, message %s: %s", (known, message, decision) => {
  const leaving = contextOf(known, { isSelf: true, isLeaving: true });
  expect(decide(parseMessage(message), leaving)).toBe(decision);
});

test("another address can take over a dead member's name after deadNodeReclaimMs", () => {
  const claim = parseMessage("alive@1 moved");
  const deadFor = (stateAgeMs: number, deadNodeReclaimMs = RECLAIM_MS) =>
    decide(claim, contextOf("dead@3", { stateAgeMs, deadNodeReclaimMs }));
  expect(deadFor(RECLAIM_MS)).toBe("conflict");
  expect(deadFor(RECLAIM_MS + 1)).toBe("accept");
  expect(deadFor(RECLAIM_MS + 1, 0)).toBe("conflict");
});

const NO_BYTES = new Uint8Array(0);
const START = 1000;

function addr(name: string): Uint8Array {
  return Uint8Array.of(10, 0, 0, name.charCodeAt(0));
}
function membership(options: Partial<MembershipOptions> = {}): Membership {
  const made = new Membership({
    self: { name: "a", addr: addr("a"), port: 7946, vsn: VSN },
    suspicionMult: 4,
    suspicionMaxTimeoutMult: 6,
    probeIntervalMs: 1000,
    deadNodeReclaimMs: 0,
    random: new SimRandom(1),
    isAdmitted: () => true,
    ...options,
  });
  made.announce(NO_BYTES, START as Instant);
  return made;
}
function alive(
  Node: string,
  Incarnation: number,
  more: { Meta?: Uint8Array; Port?: number } = {},
): MemberMessage {
  const body = { Incarnation, Node, Addr: addr(Node), Port: 7946, Meta: NO_BYTES, Vsn: VSN };
  return { kind: "alive", body: { ...body, ...more } };
}
function suspectOrDead(
  kind: "suspect" | "dead",
  Node: string,
  Incarnation: number,
  From = "z",
): MemberMessage {
  return { kind, body: { Incarnation, Node, From } };
}
function formatEffects(effects: readonly Effect[]): string[] {
  return effects.map((effect) => {
    switch (effect.kind) {
      case "broadcast": {
        const { kind, body } = effect.message;
        return `broadcast ${kind} ${body.Node}@${body.Incarnation}`;
      }
      case "joined":
      case "left":
      case "updated":
      case "expired":
        return `${effect.kind} ${effect.member.name} ${effect.member.state}@${effect.member.incarnation}`;
      case "conflict":
        return `conflict ${effect.existing.name}`;
      case "moved":
        return `moved ${effect.former.name}`;
      case "refuted":
        return `refuted ${effect.message.kind}`;
    }
  });
}
const at = (ms: number) => (START + ms) as Instant;

test("applies join, update, suspicion, refutation, death, return and leave", () => {
  const a = membership();
  const apply = (message: MemberMessage, ms = 0) => formatEffects(a.apply(message, at(ms)));
  expect(apply(alive("b", 1))).toEqual(["broadcast alive b@1", "joined b alive@1"]);
  expect(apply(alive("b", 2))).toEqual(["broadcast alive b@2"]);
  expect(apply(alive("b", 3, { Meta: Buffer.from("t") }))).toEqual([
    "broadcast alive b@3",
    "updated b alive@3",
  ]);
  expect(apply(suspectOrDead("suspect", "b", 3))).toEqual(["broadcast suspect b@3"]);
  expect(a.nextExpiryAt).toBe(at(4000));
  expect(apply(alive("b", 4, { Meta: Buffer.from("t") }))).toEqual(["broadcast alive b@4"]);
  expect(a.nextExpiryAt).toBeUndefined();
  expect(apply(suspectOrDead("dead", "b", 4))).toEqual(["broadcast dead b@4", "left b dead@4"]);
  expect(apply(alive("b", 4))).toEqual([]);
  expect(apply(alive("b", 5))).toEqual(["broadcast alive b@5", "joined b alive@5"]);
  expect(apply(suspectOrDead("dead", "b", 5, "b"))).toEqual([
    "broadcast dead b@5",
    "left b left@5",
  ]);
});

test("marks a suspect dead after its timeout", () => {
  const a = membership();
  a.apply(alive("b", 1), at(0));
  a.apply(suspectOrDead("suspect", "b", 1), at(0));
  expect(a.expire(at(3999))).toEqual([]);
  expect(formatEffects(a.expire(at(4000)))).toEqual([
    "expired b suspect@1",
    "broadcast dead b@1",
    "left b dead@1",
  ]);
  expect(a.nextExpiryAt).toBeUndefined();
});

test("only the first confirmation by a member shortens the timeout and is gossiped", () => {
  const a = membership();
  for (const name of ["b", "c", "d", "e"]) a.apply(alive(name, 1), at(0));
  a.apply(suspectOrDead("suspect", "b", 1, "c"), at(0));
  expect(a.nextExpiryAt).toBe(at(24_000));
  expect(a.apply(suspectOrDead("suspect", "b", 1, "c"), at(1))).toEqual([]);
  expect(formatEffects(a.apply(suspectOrDead("suspect", "b", 1, "d"), at(2)))).toEqual([
    "broadcast suspect b@1",
  ]);
  expect(a.nextExpiryAt).toBe(at(11_381));
});

test.each(["suspect", "dead"] as const)(
  "refutes a %s message about this node with a higher incarnation",
  (kind) => {
    const a = membership();
    expect(formatEffects(a.apply(suspectOrDead(kind, "a", 1), at(0)))).toEqual([
      `refuted ${kind}`,
      "broadcast alive a@2",
    ]);
    expect(formatEffects(a.apply(suspectOrDead(kind, "a", 7), at(0)))).toEqual([
      `refuted ${kind}`,
      "broadcast alive a@8",
    ]);
    expect(a.apply(suspectOrDead(kind, "a", 1), at(0))).toEqual([]);
    expect(a.local).toMatchObject({ state: "alive", incarnation: 8 });
  },
);

test.each([2 ** 31, 2 ** 32 - 2, 2 ** 32 - 1])(
  "refutes a forged incarnation of %d, so that the other members mark this node alive again",
  (forged) => {
    const a = membership();
    const b = membership({ self: { name: "b", addr: addr("b"), port: 7946, vsn: VSN } });
    b.apply(alive("a", 1), at(0));
    for (const one of [a, b]) one.apply(suspectOrDead("dead", "a", forged, "a"), at(0));
    const { incarnation } = a.local;
    b.apply(alive("a", incarnation), at(0));
    expect(b.table.get("a")?.member).toMatchObject({ state: "alive", incarnation });
  },
);

test("refutes an alive message from before a restart", () => {
  const a = membership();
  const before = alive("a", 5, { Meta: Buffer.from("old") });
  expect(formatEffects(a.apply(before, at(0)))).toEqual(["refuted alive", "broadcast alive a@6"]);
});

test("does not refute after leaving", () => {
  const a = membership();
  expect(formatEffects(a.leave(at(0)))).toEqual(["broadcast dead a@1", "left a left@1"]);
  for (const message of [
    suspectOrDead("suspect", "a", 9),
    suspectOrDead("dead", "a", 9),
    alive("a", 9),
  ]) {
    expect(a.apply(message, at(1))).toEqual([]);
  }
  expect(a.table.aliveCount).toBe(0);
});

test("reports a conflict if a name has a second address", () => {
  const a = membership();
  a.apply(alive("b", 1), at(0));
  const before = a.table.get("b")?.member;
  expect(formatEffects(a.apply(alive("b", 9, { Port: 1 }), at(0)))).toEqual(["conflict b"]);
  expect(a.table.get("b")?.member).toBe(before);
});

test.each([
  ["no name", alive("", 1)],
  ["no port", alive("b", 1, { Port: 0 })],
  ["too much meta", alive("b", 1, { Meta: new Uint8Array(513) })],
  [
    "an address of five bytes",
    { kind: "alive", body: { ...alive("b", 1).body, Addr: new Uint8Array(5) } } as MemberMessage,
  ],
  [
    "invalid versions",
    {
      kind: "alive",
      body: { ...alive("b", 1).body, Vsn: Uint8Array.of(0, 5, 2) },
    } as MemberMessage,
  ],
  [
    "a current version outside its own range",
    {
      kind: "alive",
      body: { ...alive("b", 1).body, Vsn: Uint8Array.of(1, 5, 182, 2, 5, 4) },
    } as MemberMessage,
  ],
  [
    "incompatible versions",
    {
      kind: "alive",
      body: { ...alive("b", 1).body, Vsn: Uint8Array.of(200, 255, 200, 2, 5, 4) },
    } as MemberMessage,
  ],
  [
    "a minimum version above the maximum",
    {
      kind: "alive",
      body: { ...alive("b", 1).body, Vsn: Uint8Array.of(5, 1, 2) },
    } as MemberMessage,
  ],
])("ignores an alive message with %s", (_what, message) => {
  const a = membership();
  expect(a.apply(message, at(0))).toEqual([]);
  expect(a.table.size).toBe(1);
});

test("calls isAdmitted only for new alive messages, and ignores rejected members", () => {
  const checked: string[] = [];
  const a = membership({
    isAdmitted: ({ name, incarnation }) => {
      checked.push(`${name}@${incarnation}`);
      return name !== "c";
    },
  });
  a.apply(alive("b", 1), at(0));
  a.apply(alive("b", 1), at(0));
  a.apply(alive("c", 1), at(0));
  expect(checked).toEqual(["b@1", "c@1"]);
  expect(a.table.get("c")).toBeUndefined();
});

test("ignores members with a name that does not fit into a packet with others", () => {
  const a = membership();
  for (const name of ["b".repeat(512), "c".repeat(513)]) a.apply(alive(name, 1), at(0));
  expect(a.table.get("b".repeat(512))).toBeDefined();
  expect(a.table.get("c".repeat(513))).toBeUndefined();
});

// The three invariants at the top of membership.ts hold for any sequence of messages.
test("random messages: incarnations never decrease, and dead members return only with a higher one", () => {
  const message = fc.record({
    kind: fc.constantFrom("alive" as const, "suspect" as const, "dead" as const),
    name: fc.constantFrom("a", "b", "c"),
    incarnation: fc.integer({ min: 0, max: 6 }),
    from: fc.constantFrom("a", "b", "c", "z"),
    afterMs: fc.integer({ min: 0, max: 30_000 }),
  });
  fc.assert(
    fc.property(fc.array(message, { maxLength: 50 }), (messages) => {
      const a = membership();
      let now = 0;
      for (const { kind, name, incarnation, from, afterMs } of messages) {
        now += afterMs;
        a.expire(at(now));
        const before = new Map(
          a.table.members().map((member): [string, GossipMember] => [member.name, member]),
        );
        const received =
          kind === "alive"
            ? alive(name, incarnation)
            : suspectOrDead(kind, name, incarnation, from);
        const effects = a.apply(received, at(now));
        for (const member of a.table.members()) {
          const was = before.get(member.name);
          if (was === undefined) continue;
          expect(member.incarnation).toBeGreaterThanOrEqual(was.incarnation);
          const returned =
            (was.state === "dead" || was.state === "left") && member.state === "alive";
          if (returned) expect(member.incarnation).toBeGreaterThan(was.incarnation);
        }
        expect(a.local.state).toBe("alive");
        expect(a.table.get("a")?.member).toBe(a.local);
        const isOutdated = incarnation < (before.get(name)?.incarnation ?? 0);
        if (isOutdated) expect(effects).toEqual([]);
      }
    }),
    { numRuns: 500 },
  );
});

test("a member does not keep the message with its metadata in memory", () => {
  const a = membership();
  a.apply(alive("b", 1, { Meta: new Uint8Array(10_000).subarray(0, 100) }), at(START));
  expect(a.table.get("b")?.member.meta.buffer.byteLength).toBe(100);
});
