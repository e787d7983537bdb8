import { expect, test } from "vitest";
import { refused } from "../errors/index.ts";
import { noLogger, noMeter, type Labels, type LogFields } from "../platform/index.ts";
import { simPlatform } from "../platform/sim/index.ts";
import { errorOfText } from "../rpc/call-failure.ts";
import { LimitError, LimitLog, withPrefix } from "./limit-log.ts";
import { LIMITS, type LimitName } from "./limits.ts";

function logUnderTest() {
  const { clock } = simPlatform({ seed: 1 });
  const counted: [string, Labels | undefined][] = [];
  const warnings: (LogFields | undefined)[] = [];
  const log = new LimitLog({
    clock,
    logger: { ...noLogger, warn: (_, fields) => warnings.push(fields) },
    meter: { ...noMeter, count: (name, _, labels) => counted.push([name, labels]) },
  });
  return { log, clock, counted, warnings };
}

test("counts each refusal, and warns once a minute for each limit", () => {
  const { log, clock, counted, warnings } = logUnderTest();
  log.exceeded("reply_size", "10.0.0.1", "too long");
  log.exceeded("reply_size", "10.0.0.2");
  log.exceeded("filter_work", "10.0.0.2");
  clock.advance(60_000);
  log.exceeded("reply_size", "10.0.0.3");
  expect(counted).toHaveLength(4);
  expect(counted[0]).toEqual(["limits.exceeded", [["limit", "reply_size"]]]);
  expect(warnings).toMatchObject([
    { limit: "reply_size", client: "10.0.0.1", error: "too long" },
    { limit: "filter_work", client: "10.0.0.2" },
    { limit: "reply_size", client: "10.0.0.3", omitted: 1 },
  ]);
});

test("counts an error once, and neither other errors nor the refusals of other agents", () => {
  const { log, counted } = logUnderTest();
  const error = log.exceeded("reply_size", "a");
  for (const other of [error, refused("no"), errorOfText(error.message)]) log.report(other, "a");
  expect(counted).toHaveLength(1);
});

test.each(Object.keys(LIMITS) as LimitName[])("%s keeps its status across agents", (limit) => {
  const { message, status } = withPrefix("cannot read: ", new LimitError(limit, "too much"));
  expect(message).toBe(`cannot read: too much (limit: ${limit})`);
  expect([413, 429, 503, 507]).toContain(status);
  expect(errorOfText(errorOfText(message).message).status).toBe(status);
});

test("the table has at most 40 rows", () => {
  expect(Object.keys(LIMITS).length).toBeLessThanOrEqual(40);
});
