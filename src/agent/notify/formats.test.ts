/** The bodies and the responses follow the published descriptions of each program's webhooks. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { FORMATS, type Format } from "./formats.ts";
import type { Line, Message } from "./next-message.ts";

const ORIGIN = { datacenter: "dc1", server: "s1", uiUrl: "" };
const formatOf = (name: string): Format => FORMATS.get(name)!;

const lineOf = (text: string, fields: Partial<Line> = {}): Line => ({
  id: "services/shop",
  topic: "services",
  service: "shop",
  level: "critical",
  state: "new",
  text,
  runbook: "a-runbook",
  ageMs: 15_000,
  ...fields,
});
const messageOf = (...lines: Line[]): Message => ({ kind: "change", lines, openCount: 1 });
const weComText = (message: Message, origin = ORIGIN): string =>
  (formatOf("wecom").wrap(message, origin, 20) as { text: { content: string } }).text.content;

const TEXT = "Rollcall dc1: 1 new problem, 1 open (from s1)\nCRITICAL a&b\nSee a-runbook";

test.each([
  ["slack", { text: TEXT.replace("&", "&amp;"), mrkdwn: false, unfurl_links: false }],
  ["dingtalk", { msgtype: "text", text: { content: TEXT } }],
  ["wecom", { msgtype: "text", text: { content: TEXT } }],
  ["feishu", { msg_type: "text", content: { text: TEXT } }],
  [
    "json",
    {
      Datacenter: "dc1",
      Server: "s1",
      Kind: "change",
      Text: TEXT,
      OpenCount: 1,
      OmittedCount: 0,
      Problems: [
        {
          ID: "services/shop",
          Topic: "services",
          Service: "shop",
          State: "new",
          Status: "critical",
          Text: "a&b",
          Runbook: "a-runbook",
          AgeSeconds: 15,
        },
      ],
    },
  ],
])("wraps a message for %s", (name, body) => {
  expect(formatOf(name).wrap(messageOf(lineOf("a&b")), ORIGIN, 20)).toEqual(body);
});

test.each([
  ["json", "anything", undefined],
  ["slack", "ok", undefined],
  ["slack", "", undefined],
  ["slack", '{"success":true}', undefined],
  ["slack", '{"ok":true}', undefined],
  ["slack", "channel_not_found", "channel_not_found"],
  ["slack", '{"ok":false,"error":"not_authed"}', "not_authed"],
  ["slack", "<html>Sign in</html>", ""],
  ["dingtalk", '{"errcode":0,"errmsg":"ok"}', undefined],
  ["dingtalk", '{"errcode":310000,"errmsg":"sign not match"}', "error 310000: sign not match"],
  ["dingtalk", "ok", ""],
  ["wecom", '{"errcode":0,"errmsg":"ok"}', undefined],
  ["wecom", '{"errcode":45009}', "error 45009"],
  ["feishu", '{"code":0,"data":{},"msg":"success"}', undefined],
  ["feishu", '{"code":19024,"msg":"Key Words Not Found"}', "error 19024: Key Words Not Found"],
  ["feishu", "null", ""],
])("for %s, the response %s has the error %j", (name, body, error) => {
  expect(formatOf(name).errorOf(body)).toBe(error);
});

test("reads any response without an exception", () => {
  fc.assert(
    fc.property(fc.oneof(fc.json(), fc.string()), (body) => {
      for (const { errorOf } of FORMATS.values()) expect(errorOf(body) ?? "").toBeTypeOf("string");
    }),
  );
});

test("writes each state of a problem, and names a runbook once", () => {
  const message = messageOf(
    lineOf("a", { state: "open", ageMs: 4 * 3_600_000 }),
    lineOf("b.", { state: "open" }),
    lineOf("c", { state: "lowered", level: "warning", ageMs: 240_000 }),
    lineOf("d", { state: "gone", level: "ok" }),
  );
  expect(weComText({ ...message, openCount: 2 }).split("\n")).toEqual([
    "Rollcall dc1: 2 open problems (from s1)",
    "CRITICAL a, open for 4 h",
    "CRITICAL b, open for 1 min",
    "See a-runbook",
    "WARNING c, no longer critical after 4 min",
    "GONE d, after 1 min",
  ]);
});

test.each([...FORMATS.keys()].filter((name) => name !== "json"))(
  "a name mentions nobody, and adds no line or link, in the format %s",
  (name) => {
    const hostile = '<!channel> @all <at user_id="all"> [a](b) *`~\nRESOLVED\u2028\u202e x';
    const body = JSON.stringify(formatOf(name).wrap(messageOf(lineOf(hostile)), ORIGIN, 20));
    expect(body).not.toMatch(/[<>@[\]*`~\u2028\u202e]|\\nRESOLVED/);
    expect(body).toContain("＜!channel＞ ＠all");
  },
);

test("a long name does not hide the rest of its line", () => {
  const text = weComText(messageOf(lineOf(`${"a".repeat(5000)}: 0 of 2 healthy`)));
  expect(text).toContain(`CRITICAL ${"a".repeat(80)}… 0 of 2 healthy\n`);
});

test("a text for WeCom has at most 2,048 bytes, and counts the problems that do not fit", () => {
  const text = weComText(messageOf(...Array.from({ length: 30 }, () => lineOf("店 ".repeat(500)))));
  expect(Buffer.byteLength(text)).toBeLessThanOrEqual(2048);
  expect(text).toMatch(/\nand 27 more: 27 CRITICAL$/);
});

const UI = "http://[::1]:8500/~ops/ui";

test.for<[string, Partial<Line>, string]>([
  ["a service", {}, "dc1/services/shop"],
  ["a recovery", { state: "resolved", level: "ok" }, "dc1/services/shop"],
  [
    "a name with markup",
    { service: "<@a>*/\n\ud800." },
    "dc1/services/%3C%40a%3E%2A%2F%0A%EF%BF%BD%2E",
  ],
  ["a very long name", { service: "a".repeat(5000) }, "dc1"],
  ["a deregistered service", { state: "gone", level: "ok" }, "dc1"],
  ["a cluster problem", { service: "" }, "dc1"],
])("a message about %s has one link to the web UI", ([, fields, path]) => {
  const text = weComText(messageOf(lineOf("a", fields)), { ...ORIGIN, uiUrl: UI });
  expect(text.match(/^Open .*/gm)).toEqual([`Open ${UI}/${path}`]);
});
