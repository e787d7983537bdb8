import { expect, test } from "vitest";
import { noLogger, type Logger } from "../platform/index.ts";
import { encodeName } from "./names.ts";
import { logQuery } from "./query-log.ts";

const ID = "8f246b77-f3e1-ff88-5b48-8ec93abf3e05";

test.each([
  [`${ID}.QUERY.dc2.consul`, "<hidden>.query.dc2.consul."],
  [`_${ID}._tcp.query.consul`, "_<hidden>._tcp.query.consul."],
  [`${ID}.node.consul`, `${ID}.node.consul.`],
  ["a\nb c.consul", String.raw`a\010b\032c.consul.`],
])("a query for %j is logged as %s", (name, expected) => {
  const lines: unknown[] = [];
  const logger: Logger = { ...noLogger, debug: (_, fields) => void lines.push(fields) };
  const question = { name: encodeName(name)!, type: 1, class: 1 };

  logQuery(logger, question, { client: "10.0.0.1", transport: "udp" }, 1);

  expect(lines).toMatchObject([{ name: expected }]);
});
