import { expect, test } from "vitest";
import { ResponseTexts } from "./response-texts.ts";

const FIRST = "HTTP/1.1 200 OK\r\nA: 1\r\nDate: Thu, 01 Jan 1970 00:00:00 GMT\r\n\r\nbody";

test.each<[string, Parameters<ResponseTexts["of"]>, string]>([
  ["nothing", [200, ["A", "1"], false, "body"], FIRST],
  ["the status", [404, ["A", "1"], false, "body"], FIRST.replace("200 OK", "404 Not Found")],
  ["a header", [200, ["A", "2"], false, "body"], FIRST.replace("A: 1", "A: 2")],
  [
    "the number of headers",
    [200, ["A", "1", "B", "2"], false, "body"],
    FIRST.replace("Date", "B: 2\r\nDate"),
  ],
  [
    "the end of the connection",
    [200, ["A", "1"], true, "body"],
    FIRST.replace("GMT", "GMT\r\nConnection: close"),
  ],
  ["the body", [200, ["A", "1"], false, "text"], FIRST.replace("body", "text")],
])("formats a response that differs from the previous one in %s", (_, response, expected) => {
  const texts = new ResponseTexts(() => 0);
  expect(texts.of(200, ["A", "1"], false, "body")).toBe(FIRST);
  expect(texts.of(...response)).toBe(expected);
});

test("an equal response has the current date", () => {
  let wallMs = 0;
  const texts = new ResponseTexts(() => wallMs);
  texts.of(200, ["A", "1"], false, "body");
  wallMs = 1000;
  expect(texts.of(200, ["A", "1"], false, "body")).toBe(FIRST.replace(":00 GMT", ":01 GMT"));
});
