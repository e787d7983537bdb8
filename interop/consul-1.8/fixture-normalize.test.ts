import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import {
  normalizeResponse,
  findValueSpans,
  type Variation,
  type RawResponse,
} from "./fixture-normalize.ts";

const JSON_TYPE = ["Content-Type", "application/json"] as const;
const jsonResponse = (body: string, ...headers: Array<readonly [string, string]>): RawResponse => ({
  status: 200,
  headers: [JSON_TYPE, ...headers],
  body,
});
const bodyOf = (body: string, varies: readonly Variation[]): string =>
  normalizeResponse(jsonResponse(body), varies).body;
const index = (at: string): Variation => ({ at, kind: "index" });

describe("masks only the values that vary", () => {
  test.each<[body: string, varies: readonly Variation[], expected: string]>([
    ['{"a": 1,"b":"<"}', [], '{"a": 1,"b":"<"}'],
    ['{"a":7,"b":7}', [index("/a")], '{"a":<index #0>,"b":7}'],
    ['[{"I":9},{"I":3}]', [index("/0/I"), index("/1/I")], '[{"I":<index #1>},{"I":<index #0>}]'],
    ['{"a/b":{"c~":2}}', [index("/a~1b/c~0")], '{"a/b":{"c~":<index #0>}}'],
    ['{"a":"7"}', [index("/a")], '{"a":"7"}'],
    ['{"ID":"not-one"}', [{ at: "/ID", kind: "uuid" }], '{"ID":"not-one"}'],
    [
      '{"ID":"0b8d6ef4-1111-2222-3333-123456789abc"}',
      [{ at: "/ID", kind: "uuid" }],
      '{"ID":<uuid>}',
    ],
    ["[3,1,2]", [{ at: "", kind: "unordered-array" }], "[1,2,3]"],
    ['{"a":1,"b":2,"c":3}', [{ at: "/b", kind: "excluded" }], '{"a":1,"c":3}'],
    ['{"a":1,"b":2}', [{ at: "/b", kind: "excluded" }], '{"a":1}'],
    ["[[1],2]", [{ at: "/0", kind: "excluded" }], "[2]"],
    [
      '{"a":{"b":1}}',
      [{ at: "/a", kind: "agent-dependent" }, index("/a/b")],
      '{"a":<agent-dependent>}',
    ],
  ])("%s", (body, varies, expected) => {
    expect(bodyOf(body, varies)).toBe(expected);
  });
});

test("detects a header index that is older than an entry's", () => {
  const varies = [index("header:X-Consul-Index"), index("/0/ModifyIndex")];
  const normalized = (header: string, entry: number): unknown =>
    normalizeResponse(
      jsonResponse(`[{"ModifyIndex":${entry}}]`, ["X-Consul-Index", header]),
      varies,
    );
  expect(normalized("34", 34)).toEqual(normalized("7", 7));
  expect(normalized("34", 32)).toEqual(normalized("9", 7));
  expect(normalized("34", 32)).not.toEqual(normalized("32", 34));
});

test("keeps the spelling of headers, and ignores only framing and date", () => {
  const { headers } = normalizeResponse(
    jsonResponse("{}", ["x-consul-index", "1"], ["Date", "now"], ["Content-Length", "0"]),
    [],
  );
  expect(headers).toEqual(["Content-Type: application/json", "x-consul-index: 1"]);
});

test("finds the position of every value in a JSON text", () => {
  fc.assert(
    fc.property(fc.json(), (json) => {
      const spans = findValueSpans(json);
      const at = (pointer: string): unknown => {
        const span = spans.get(pointer);
        return span === undefined ? undefined : JSON.parse(json.slice(span.start, span.end));
      };
      const root = JSON.parse(json) as unknown;
      expect(at("")).toEqual(root);
      if (typeof root !== "object" || root === null) return;
      for (const [key, value] of Object.entries(root)) {
        expect(at(`/${key.replaceAll("~", "~0").replaceAll("/", "~1")}`)).toEqual(value);
      }
    }),
  );
});
