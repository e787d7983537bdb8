import { expect, test } from "vitest";
import type { Response } from "../core/messages.ts";
import { fromWireResponse, toWireResponse } from "./wire-messages.ts";

const APPEND = { kind: "appendEntries", term: 3, success: false, lastIndex: 9 } as const;

test.each<Response>([
  APPEND,
  { ...APPEND, success: true },
  { ...APPEND, conflict: { term: 2, firstIndex: 1 } },
  { ...APPEND, isImpaired: true },
  { kind: "requestVote", term: 3, granted: true },
  { kind: "preVote", term: 3, granted: false },
  { kind: "installSnapshot", term: 3, success: true },
  { kind: "timeoutNow" },
])("the response %j arrives with all its fields", (response) => {
  expect(fromWireResponse(toWireResponse(response))).toStrictEqual(response);
});
