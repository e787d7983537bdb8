import { expect, test } from "vitest";
import { AccessRecorder, ALLOW_ALL, DENY_ALL, type ResolvedToken } from "./index.ts";

const token: ResolvedToken = { accessor: "a", authorizer: ALLOW_ALL };

function setUp() {
  const time = { now: 0 };
  return { time, recorder: new AccessRecorder(() => time.now) };
}

test("does not change tokens that are not recorded", () => {
  const { time, recorder } = setUp();
  expect(recorder.observe(token)).toBe(token);
  recorder.record("b", 1000);
  expect(recorder.observe(token)).toBe(token);
  recorder.record("a", 1000);
  const recorded = recorder.observe(token);
  expect(recorded).not.toBe(token);
  // Filtered results are cached for each authorizer.
  expect(recorder.observe(token)).toBe(recorded);
  time.now = 1000;
  expect(recorder.observe(token)).toBe(token);
});

test("a recording ends unless it is continued", () => {
  const { time, recorder } = setUp();
  recorder.record("a", 1000);
  recorder.observe(token).authorizer.allows("key", "x", "read");
  time.now = 999;
  recorder.record("a", 1000);
  recorder.record("a", 0);
  time.now = 1998;
  expect(recorder.record("a", 0)?.format()).toBe('key "x" { policy = "read" }\n');
  time.now = 1999;
  expect(recorder.record("a", 0)?.format()).toBe("");
});

test("records the requested name, whether the result contains it or not", () => {
  const { recorder } = setUp();
  recorder.record("a", 1000);
  const { authorizer } = recorder.observe(token);
  expect(authorizer.allowsAll("service", "read", "db")).toBe(false);
  expect(authorizer.allowsAll("session", "read", "")).toBe(false);
  expect(authorizer.allowsAll("node", "read")).toBe(true);
  expect(recorder.record("a", 0)?.format()).toBe(
    'node_prefix "" { policy = "read" }\nservice "db" { policy = "read" }\n',
  );
});

test("does not record what is denied, or only asked for", () => {
  const { recorder } = setUp();
  recorder.record("a", 1000);
  const denied = recorder.observe({ accessor: "a", authorizer: DENY_ALL }).authorizer;
  expect(denied.allows("key", "x", "read")).toBe(false);
  expect(denied.allowsPrefix("key", "x", "read")).toBe(false);
  expect(denied.allowsAll("key", "read")).toBe(false);
  const allowed = recorder.observe(token).authorizer;
  expect(allowed.explain("key", "x", "read").isAllowed).toBe(true);
  expect(allowed.allowsAny("key", "read")).toBe(true);
  expect(recorder.record("a", 0)?.format()).toBe("");
});
