import { expect, test, vi } from "vitest";
import type { Instant } from "../platform.ts";
import type { ServerChain } from "./certificate-store.ts";
import { SystemVerdicts } from "./system-verdicts.ts";

const chain = (host: string, der = "a"): ServerChain => ({
  host,
  certificates: [Buffer.from(der)],
});
const WEB = chain("web");
const BLOCKED = "x509: the system doesn't trust it (blocked)";
const settle = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

function setUp() {
  const system = { minutes: 0, refusal: "" };
  const ask = vi.fn(async () => system.refusal);
  const now = (): Instant => (system.minutes * 60_000) as Instant;
  return { system, ask, verdicts: new SystemVerdicts({ now }, ask) };
}

test("a verdict counts only for its name and its certificates", async () => {
  const { system, ask, verdicts } = setUp();
  expect(await verdicts.problemOf(WEB)).toBe("");
  system.refusal = "blocked";
  const chains = [WEB, chain("db"), chain("db"), chain("web", "b")];
  const problems = await Promise.all(chains.map((one) => verdicts.problemOf(one)));
  expect(problems).toEqual(["", BLOCKED, BLOCKED, BLOCKED]);
  expect(ask).toHaveBeenCalledTimes(3);
});

test("trust is renewed in the background, and so ends after a block", async () => {
  const { system, verdicts } = setUp();
  await verdicts.problemOf(WEB);
  Object.assign(system, { minutes: 10, refusal: "blocked" });
  expect(await verdicts.problemOf(WEB)).toBe("");
  await settle();
  expect(await verdicts.problemOf(WEB)).toBe(BLOCKED);
});

test("trust outlasts a failing tool, but only for an hour", async () => {
  const { system, ask, verdicts } = setUp();
  await verdicts.problemOf(WEB);
  ask.mockRejectedValue(new Error("timed out"));
  for (system.minutes of [10, 59.5]) {
    expect(await verdicts.problemOf(WEB)).toBe("");
    await settle();
  }
  system.minutes = 60;
  expect(await verdicts.problemOf(WEB)).toContain("set SSL_CERT_FILE: timed out");
});

test("a failure and a refusal each count for a minute", async () => {
  const { system, ask, verdicts } = setUp();
  ask.mockRejectedValueOnce(new Error("timed out")).mockResolvedValueOnce("blocked");
  const problems = [];
  for (system.minutes of [0, 0.9, 1, 1.9, 2]) problems.push(await verdicts.problemOf(WEB));
  const failure = expect.stringContaining("timed out");
  expect(problems).toEqual([failure, failure, BLOCKED, BLOCKED, ""]);
});
