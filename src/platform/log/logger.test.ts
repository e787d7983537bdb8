import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { lineLogger, parseLogLevel, type LineLogger, type LogLevel } from "./logger.ts";
import { jsonTimestamp, textTimestamp } from "./log-timestamp.ts";
import type { LogFields } from "./logger.ts";

const AT_MS = 1_795_440_168_123; // 2026-11-23T13:22:48.123Z
const clock = { wallMs: () => AT_MS };

function recording(level: LogLevel, json = false): { logger: LineLogger; records: string[] } {
  const records: string[] = [];
  const write = (record: string): void => void records.push(record);
  return { logger: lineLogger({ write, clock, level, json, name: "agent" }), records };
}

describe("text format, compared with Consul 1.8.7", () => {
  test.each<[string, LogFields, string]>([
    ["started state syncer", {}, "started state syncer"],
    [
      "Started HTTP server",
      { address: "127.0.0.1:8500", network: "tcp" },
      "Started HTTP server: address=127.0.0.1:8500 network=tcp",
    ],
    [
      "Check socket connection failed",
      {
        check: "service:web:4",
        error: new Error("dial tcp 127.0.0.77:1: connect: connection refused"),
      },
      'Check socket connection failed: check=service:web:4 error="dial tcp 127.0.0.77:1: connect: connection refused"',
    ],
    [
      "Check failed to invoke",
      { check: "a", error: 'exec: "nosuch x": executable file not found in $PATH' },
      'Check failed to invoke: check=a error="exec: "nosuch x": executable file not found in $PATH"',
    ],
    ["Check output", { output: 'a b\nc "q" é' }, 'Check output: output="a b\n  | c "q" é"'],
    ["entering follower state", { leader: "" }, "entering follower state: leader="],
    ["Update", { version: 2, found: true }, "Update: version=2 found=true"],
    ["list", { of: ["a", "b c", 3] }, 'list: of=[a, "b c", 3]'],
    ["nothing", { a: undefined, b: null }, "nothing: a=<nil> b=<nil>"],
    ["object", { a: { b: 1 } }, 'object: a={"b":1}'],
  ])("%s", (message, fields, line) => {
    const { logger, records } = recording("info");
    logger.info(message, fields);
    expect(records).toEqual([`2026-11-23T13:22:48.123Z [INFO]  agent: ${line}`]);
  });

  test("a value with line breaks cannot forge a record", () => {
    const { logger, records } = recording("info");
    const forged = "2026-11-23T13:22:48.123Z [ERROR] agent: forged";
    logger.info(`joined a\n${forged}`, { name: `b\r\n${forged}`, other: `\u001b[2Kc\r${forged}` });
    const lines = records.join("\n").split(/[\n\r]/);
    expect(lines.filter((line) => line.startsWith("2026"))).toHaveLength(1);
    expect(records[0]).not.toContain("\u001b");
  });

  test("pads levels, nests names, and omits the colon without a name", () => {
    const { logger, records } = recording("trace");
    logger.named("server").named("raft").trace("t");
    logger.debug("d");
    logger.warn("w");
    logger.error("e");
    lineLogger({ write: (record) => records.push(record), clock, level: "info", json: false }).info(
      "i",
    );
    expect(records.map((record) => record.slice(25))).toEqual([
      "[TRACE] agent.server.raft: t",
      "[DEBUG] agent: d",
      "[WARN]  agent: w",
      "[ERROR] agent: e",
      "[INFO]  i",
    ]);
  });
});

describe("JSON format, compared with Consul 1.8.7", () => {
  test("has the fixed fields first, then the others sorted", () => {
    const { logger, records } = recording("info", true);
    logger.error("Check failed to invoke", {
      error: new Error('exec: "x"'),
      check: "service:web:2",
    });
    expect(records).toEqual([
      '{"@level":"error","@message":"Check failed to invoke","@module":"agent","@timestamp":"2026-11-23T13:22:48.123000Z","check":"service:web:2","error":"exec: \\"x\\""}',
    ]);
  });

  test("every record is one line of valid JSON", () => {
    fc.assert(
      fc.property(fc.string(), fc.dictionary(fc.string(), fc.jsonValue()), (message, fields) => {
        const { logger, records } = recording("info", true);
        logger.info(`${message}\nsecond line`, fields);
        expect(records).toHaveLength(1);
        expect(records[0]).not.toMatch(/[\n\r]/);
        const read = JSON.parse(records[0] ?? "") as Record<string, unknown>;
        expect(read["@message"]).toBe(`${message}\nsecond line`);
        for (const [key, value] of Object.entries(fields)) {
          if (key !== "__proto__" && !key.startsWith("@")) {
            expect(JSON.stringify(read[key])).toBe(JSON.stringify(value));
          }
        }
      }),
    );
  });

  test("fields cannot replace fixed ones, and an unprintable value does not prevent the record", () => {
    const { logger, records } = recording("info", true);
    const cycle: Record<string, unknown> = {};
    cycle["self"] = cycle;
    logger.info("m", { "@level": "error", big: 12n, cycle, call: () => 1 });
    expect(JSON.parse(records[0] ?? "")).toMatchObject({
      "@level": "info",
      big: 12,
      cycle: "<unprintable>",
      call: null,
    });
  });
});

describe("levels and subscribers", () => {
  test("setLevel affects named loggers too", () => {
    const { logger, records } = recording("warn");
    const inner = logger.named("dns");
    inner.info("before");
    logger.setLevel("info");
    inner.info("after");
    expect(records).toHaveLength(1);
    expect(records[0]).toContain("agent.dns: after");
  });

  test("a subscriber has its own level and format, until disposed", () => {
    const { logger, records } = recording("warn");
    const received: string[] = [];
    const subscription = logger
      .named("dns")
      .subscribe({ level: "debug", json: true, write: (record) => received.push(record) });
    logger.debug("fine");
    logger.trace("too fine");
    logger.warn("both");
    logger.setLevel("error");
    logger.info("subscriber only");
    subscription[Symbol.dispose]();
    subscription[Symbol.dispose]();
    logger.error("main only");
    expect(
      received.map((record) => (JSON.parse(record) as { "@message": string })["@message"]),
    ).toEqual(["fine", "both", "subscriber only"]);
    expect(records.map((record) => record.split(": ")[1])).toEqual(["both", "main only"]);
  });

  test("a subscriber can unsubscribe during a write", () => {
    const { logger } = recording("info");
    const records: string[] = [];
    const leaving = logger.subscribe({
      level: "info",
      json: false,
      write: (record) => {
        records.push(record);
        leaving[Symbol.dispose]();
      },
    });
    logger.info("one");
    logger.info("two");
    expect(records).toHaveLength(1);
  });

  test.each([
    ["TRACE", "trace"],
    ["debug", "debug"],
    ["Info", "info"],
    ["WARN", "warn"],
    ["ERR", "error"],
    ["error", "error"],
    ["bogus", undefined],
    ["", undefined],
  ])("%j is the level %s", (name, level) => {
    expect(parseLogLevel(name)).toBe(level);
  });
});

describe("timestamps", () => {
  test.each([
    ["1970-01-01T00:00:00.000Z", 0],
    ["1969-12-31T23:59:59.999Z", -1],
    ["2000-02-29T23:59:59.000Z", 951_868_799_000],
    ["2024-02-29T12:00:00.000Z", 1_709_208_000_000],
    ["2100-03-01T00:00:00.000Z", 4_107_542_400_000],
  ])("%s", (text, wallMs) => {
    expect(textTimestamp(wallMs, 0)).toBe(text);
  });

  test.each([
    [60, "2026-11-23T14:22:48.123+0100", "2026-11-23T14:22:48.123000+01:00"],
    [-210, "2026-11-23T09:52:48.123-0330", "2026-11-23T09:52:48.123000-03:30"],
    [765, "2026-11-24T02:07:48.123+1245", "2026-11-24T02:07:48.123000+12:45"],
  ])("%d minutes ahead of UTC", (offset, text, json) => {
    expect(textTimestamp(AT_MS, offset)).toBe(text);
    expect(jsonTimestamp(AT_MS, offset)).toBe(json);
  });
});

test("limits the records of a component, and reports how many it omitted", () => {
  let wallMs = AT_MS;
  const records: string[] = [];
  const write = (record: string): void => void records.push(record);
  const root = lineLogger({ write, clock: { wallMs: () => wallMs }, level: "debug", json: false });
  const flooded = root.named("http");
  for (let i = 0; i < 3000; i += 1) flooded.error("Request error");
  expect(records).toHaveLength(1000);
  root.named("raft").warn("heartbeat timeout reached");
  flooded.debug("details");
  expect(records).toHaveLength(1002);
  wallMs += 1000;
  for (let i = 0; i < 3000; i += 1) flooded.error("Request error");
  expect(records).toHaveLength(1013);
  expect(records[1002]).toContain("http: omitted log records: omitted=2000");
});

test("limits the size of all records of a component too", () => {
  let chars = 0;
  const write = (record: string): void => void (chars += record.length);
  let wallMs = 0;
  const logger = lineLogger({ write, clock: { wallMs: () => wallMs }, level: "info", json: false });
  const flood = (): number => {
    const before = chars;
    for (let i = 0; i < 3000; i += 1) logger.error("Request error", { url: "x".repeat(1e6) });
    return chars - before;
  };
  expect(flood()).toBeLessThan(1_100_000);
  wallMs += 60_000;
  expect(flood()).toBeLessThan(650_000);
});

test.each([true, false])("shortens long values (JSON: %s)", (json) => {
  const lines: string[] = [];
  const clock = { wallMs: () => 0 };
  const logger = lineLogger({ clock, level: "info", json, write: (line) => void lines.push(line) });
  const long = "x".repeat(100_000);
  logger.error("Request error", { error: long, cause: new Error(long), list: [long, long] });
  logger.error(long);
  expect(lines.join("").length).toBeLessThan(50_000);
  expect(lines.join("")).toContain("more characters)");
});
