import { expect, test, vi } from "vitest";
import type { Instant } from "../platform.ts";
import type { ServerChain } from "./certificate-store.ts";
import { SystemVerdicts } from "./system-verdicts.ts";

const chain = (host: string, der = "a"): ServerChain => ({
  host,
  certificates: [Buffer.from(der)],
});
const WEB = chain("web");
const settle = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

function setUp() {
  const system = { minutes: 0, refusal: "" };
  const ask = vi.fn(async (chains: readonly ServerChain[]) => chains.map(() => system.refusal));
  const now = (): Instant => (system.minutes * 60_000) as Instant;
  return { system, ask, verdicts: new SystemVerdicts({ now }, ask) };
}

test("a verdict counts only for its name and its certificates", async () => {
  const { system, verdicts } = setUp();
  expect(await verdicts.refusalOf(WEB)).toBe("");
  system.refusal = "blocked";
  const answers = [WEB, chain("db"), chain("web", "b")].map((one) => verdicts.refusalOf(one));
  expect(await Promise.all(answers)).toEqual(["", "blocked", "blocked"]);
});

test("chains that arrive while the tool runs share its next run", async () => {
  const { ask, verdicts } = setUp();
  let answer = (_refusals: string[]): void => {};
  ask.mockImplementationOnce(() => new Promise((resolve) => (answer = resolve)));
  const first = verdicts.refusalOf(WEB);
  await settle();
  const later = ["web", "db", "mail", "db"].map((host) => verdicts.refusalOf(chain(host)));
  await settle();
  expect(ask).toHaveBeenCalledOnce();

  answer(["blocked"]);
  expect(await Promise.all([first, ...later])).toEqual(["blocked", "blocked", "", "", ""]);
  const hosts = ask.mock.calls.map(([chains]) => chains.map(({ host }) => host));
  expect(hosts).toEqual([["web"], ["db", "mail"]]);
});

test("trust is renewed in the background, and so ends after a block", async () => {
  const { system, verdicts } = setUp();
  await verdicts.refusalOf(WEB);
  Object.assign(system, { minutes: 10, refusal: "blocked" });
  expect(await verdicts.refusalOf(WEB)).toBe("");
  await settle();
  expect(await verdicts.refusalOf(WEB)).toBe("blocked");
});

test("trust outlasts a failing tool, but only for an hour", async () => {
  const { system, ask, verdicts } = setUp();
  await verdicts.refusalOf(WEB);
  ask.mockRejectedValue(new Error("timed out"));
  for (system.minutes of [10, 59]) {
    expect(await verdicts.refusalOf(WEB)).toBe("");
    await settle();
  }
  system.minutes = 60;
  await expect(verdicts.refusalOf(WEB)).rejects.toThrow("timed out");
});

test("a refusal counts for a minute, and a failure not at all", async () => {
  const { system, ask, verdicts } = setUp();
  ask.mockRejectedValueOnce(new Error("timed out"));
  await expect(verdicts.refusalOf(WEB)).rejects.toThrow("timed out");
  system.refusal = "blocked";
  expect(await verdicts.refusalOf(WEB)).toBe("blocked");
  Object.assign(system, { minutes: 0.9, refusal: "" });
  expect(await verdicts.refusalOf(WEB)).toBe("blocked");
  system.minutes = 1;
  expect(await verdicts.refusalOf(WEB)).toBe("");
});
