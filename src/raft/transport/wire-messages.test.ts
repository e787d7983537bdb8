import { expect, test } from "vitest";
import { NO_DATA } from "../core/entry.ts";
import type { Request, Response } from "../core/messages.ts";
import {
  append,
  commands,
  heartbeat,
  installSnapshot,
  preVote,
  vote,
} from "../core/scripted-testkit.ts";
import {
  fromWireRequest,
  fromWireResponse,
  toWireRequest,
  toWireResponse,
} from "./wire-messages.ts";

const ASKED = { id: "b", address: "b:8300" };
const APPEND = { kind: "appendEntries", term: 3, success: false, lastIndex: 9 } as const;

test.each<Response>([
  APPEND,
  { ...APPEND, success: true },
  { ...APPEND, conflict: { term: 2, firstIndex: 1 } },
  { ...APPEND, isImpaired: true },
  { kind: "requestVote", term: 3, granted: true },
  { kind: "preVote", term: 3, granted: false },
  { kind: "preVote", term: 3, granted: true, isFollower: true },
  { kind: "installSnapshot", term: 3, success: true },
  { kind: "timeoutNow" },
])("the response %j arrives with all its fields", (response) => {
  expect(fromWireResponse(toWireResponse(response, Buffer.from("b")), ASKED)).toStrictEqual(
    response,
  );
});

const wireOf = (request: Request) => toWireRequest(request, { id: "b", address: "b:8300" });

test.each<[what: string, request: Request]>([
  ["a heartbeat", heartbeat({ readIndex: 7 })],
  ["a command", append({ entries: commands(4, [2]), commitIndex: 3 })],
  [
    "a no-op entry with extensions",
    append({
      entries: [{ index: 4, term: 2, type: "noop", data: NO_DATA, extensions: Uint8Array.of(1) }],
    }),
  ],
  ["a pre-vote", preVote({ candidate: "b" })],
  ["a vote", vote({ candidate: "b" })],
  ["a vote for a transfer", vote({ candidate: "b", reason: "transfer" })],
  ["a snapshot", installSnapshot({ sizeBytes: 5 })],
  ["TimeoutNow", { kind: "timeoutNow", term: 2, leader: "b" }],
])("a request with %s arrives with all its fields", (_, request) => {
  expect(fromWireRequest(wireOf(request))).toStrictEqual(request);
});

test("an entry of an unknown type is malformed", () => {
  const request = wireOf(append());
  const Entries = [{ Index: 4, Term: 2, Type: 9, Data: null, Extensions: null }];
  const unknown =
    request.kind === "appendEntries" ? { ...request, body: { ...request.body, Entries } } : request;
  expect(() => fromWireRequest(unknown)).toThrow("unknown log entry type 9");
});

test("a response without an ID, as hashicorp/raft sends for a snapshot, counts for the asked server", () => {
  expect(fromWireResponse(toWireResponse(APPEND, NO_DATA), ASKED)).toStrictEqual(APPEND);
});

test("a response with an error, or without a body, is malformed", () => {
  const response = toWireResponse(APPEND, Buffer.from("b"));
  expect(() => fromWireResponse({ ...response, error: "disk full" }, ASKED)).toThrow("disk full");
  expect(() => fromWireResponse({ ...response, body: null }, ASKED)).toThrow(
    "response without a body",
  );
});
