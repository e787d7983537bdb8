import { expect, test } from "vitest";
import { answererOf, type IncomingCall } from "./answerer.ts";

const STALE_READ: IncomingCall = {
  method: "KVS.Get",
  consistency: "stale",
  minQueryIndex: 0,
  leader: "remote",
  condition: { kind: "current", hasState: true },
  knowsStateAge: true,
  appliedIndex: 5,
  forwardedIndex: 5,
};
const LEADERS = ["ready", "unready", "remote", "none"] as const;

/** The answerers are in the order of `LEADERS`. */
// oxfmt-ignore
const TABLE: readonly (readonly [call: string, Partial<IncomingCall>, answerers: string])[] = [
  ["a call for any server",               { method: "Status.Leader", consistency: undefined },  "local  local  local  local"],
  ["a write",                             { method: "KVS.Apply", consistency: undefined },      "leader leader leader wait"],
  ["a consistent read",                   { consistency: "consistent" },                        "leader leader leader wait"],
  ["a default read",                      { consistency: "default" },                           "local  leader leader wait"],
  ["a stale read",                        {},                                                   "local  local  local  local"],
  ["a stale read while behind",           { condition: { kind: "behind", hasState: true } },    "local  local  local  local"],
  ["a stale read while stalled",          { condition: { kind: "stalled", hasState: true } },   "local  local  leader local"],
  ["a stale read while damaged",          { condition: { kind: "damaged", hasState: true } },   "local  local  leader local"],
  ["a stale read after a restart",        { knowsStateAge: false },                             "local  leader leader wait"],
  ["a stale read after a newer answer",   { forwardedIndex: 6 },                                "local  local  leader local"],
  ["a watch at the applied index",        { forwardedIndex: 6, minQueryIndex: 5 },              "local  local  leader local"],
  ["a watch at the newer answer",         { forwardedIndex: 6, minQueryIndex: 6 },              "local  leader leader wait"],
  ["a watch at an index from elsewhere",  { minQueryIndex: 6 },                                 "local  local  local  local"],
];

test.each(TABLE)("selects the answerer of %s, with each kind of leader", (_, call, expected) => {
  const answerers = LEADERS.map((leader) => answererOf({ ...STALE_READ, ...call, leader }));
  expect(answerers).toEqual(expected.split(/ +/));
});

// A server without the state is never a ready leader, so the test leaves out that case.
test("a server without the state answers no stale read", () => {
  const call = { ...STALE_READ, condition: { kind: "behind", hasState: false } } as const;
  const answerers = LEADERS.slice(1).map((leader) => answererOf({ ...call, leader }));
  expect(answerers).toEqual(["leader", "leader", "wait"]);
});
