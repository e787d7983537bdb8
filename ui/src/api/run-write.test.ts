import { Client } from "@rollcall/client";
import { expect, test } from "vitest";
import { runtime } from "../browser.ts";
import { isWrite } from "./is-write.ts";
import { done, refused } from "./result.ts";
import { runWrite, type SendWrite } from "./run-write.ts";

type Reply = readonly [status: number, body: string] | "cut off";
const OK: Reply = [200, "true"];
const FORWARDED = "rpc error making call: rpc error making call: ";

/** Reads a key and writes two, against an agent that sends these replies. */
function saveWith(replies: readonly Reply[]) {
  const left = [...replies];
  const send = async (): Promise<Response> => {
    const reply = left.shift()!;
    if (reply === "cut off") throw new TypeError("Failed to fetch");
    return new Response(reply[1], {
      status: reply[0],
      headers: { "Content-Type": "application/json" },
    });
  };
  const connect = (sendWrite: SendWrite) =>
    new Client({
      attempts: 1,
      runtime: {
        ...runtime,
        fetch: (_, { method }) => (method === "GET" ? send() : sendWrite(send)),
      },
    });
  return runWrite("save a", connect, async ({ kv }) => {
    await kv.get("a");
    if (!(await kv.cas("a", "1", undefined))) throw new Error("a exists");
    return (await kv.cas("b", "1", undefined)) ? done("Saved") : refused("b exists");
  });
}

const READ: Reply = [404, ""];
test.each<readonly [string, readonly Reply[], string, string]>([
  ["all writes succeed", [READ, OK, OK], "done", "Saved"],
  ["a read gets no reply", ["cut off"], "refused", "Couldn't save a: the agent did not respond"],
  ["a check-and-set fails", [READ, [200, "false"]], "refused", "Couldn't save a: a exists"],
  [
    "there is no leader",
    [READ, [500, `${FORWARDED}No cluster leader`]],
    "refused",
    "Couldn't save a: the cluster has no leader",
  ],
  [
    "a server rejects the input",
    [READ, [500, `${FORWARDED}Bad name`]],
    "refused",
    "Couldn't save a: Bad name",
  ],
  [
    "the second write is denied",
    [READ, OK, [403, `Permission denied: anonymous token lacks permission 'key:write' on "b"`]],
    "partly-done",
    'Started to save a, but couldn\'t finish: your token needs key:write on "b"',
  ],
  ["a write gets no reply", [READ, OK, "cut off"], "unknown", "The result is unknown"],
  ["a proxy loses the reply", [READ, [504, "Gateway Timeout"]], "unknown", "The result is unknown"],
  [
    "the leader changes",
    [READ, [500, "leadership lost while committing log"]],
    "unknown",
    "The result is unknown",
  ],
])("reports the result if %s", async (_, replies, outcome, text) => {
  expect(await saveWith(replies)).toMatchObject({ outcome, text: expect.stringContaining(text) });
});

test.each([
  ["PUT", "acl/restore", '{"DryRun":true}', false],
  ["PUT", "acl/restore", '{"DryRun":false}', true],
  ["GET", "kv/a", undefined, false],
  ["POST", "internal/acl/authorize", "[]", false],
  ["PUT", "txn", '[{"KV":{"Verb":"get"}},{"KV":{"Verb":"check-index"}}]', false],
  ["PUT", "txn", '[{"KV":{"Verb":"get"}},{"Node":{"Verb":"delete"}}]', true],
  ["PUT", "kv/v1/acl/logout", "", true],
  ["DELETE", "kv/txn", undefined, true],
])("tells whether %s %s with %s writes", (method, path, body, expected) => {
  expect(isWrite(method, `http://agent/ops/v1/${path}?dc=dc1`, body)).toBe(expected);
});
