import { mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { lockDirectory } from "./directory-lock.ts";

let directory: string;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "rollcall-lock-"));
});
afterEach(() => rm(directory, { recursive: true, force: true }));

const TIMING = { answerIntervalMs: 20, answerTimeoutMs: 120_000 };
const lock = (onLost: (message: string) => void = () => {}): Promise<AsyncDisposable> =>
  lockDirectory(directory, onLost, TIMING);
const lockFiles = (): Promise<string[]> => readdir(join(directory, "agent.lock"));

test("of many processes that start together, exactly one gets the directory", async () => {
  const attempts = await Promise.allSettled(Array.from({ length: 12 }, () => lock()));
  const holders = attempts.filter((attempt) => attempt.status === "fulfilled");
  expect(holders).toHaveLength(1);
  const texts = attempts.flatMap((attempt) =>
    attempt.status === "rejected" ? [String(attempt.reason)] : [],
  );
  for (const text of texts) expect(text).toContain(`in use by process ${process.pid} on host`);
  await holders[0]?.value[Symbol.asyncDispose]();
  expect(await lockFiles()).toEqual([]);
});

/** Makes the only lock look like one of another machine, whose socket is not reachable. */
async function pretendOtherMachine(): Promise<void> {
  const [id = "", socket = ""] = (await lockFiles()).sort();
  const path = join(directory, "agent.lock", id);
  const record = JSON.parse(await readFile(path, "utf8")) as object;
  await writeFile(path, JSON.stringify({ ...record, machine: "other" }));
  await rm(join(directory, "agent.lock", socket));
}

test("a process on another machine that runs keeps the directory", async () => {
  await using _lock = await lock();
  await pretendOtherMachine();
  await expect(lock()).rejects.toThrow("in use by process");
});

test("a process on another machine that does not respond loses the directory, and is told", async () => {
  // The holder does not read its file, as if it were paused.
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] });
  onTestFinished(() => void vi.useRealTimers());
  let onLost = (_message: string): void => {};
  const lost = new Promise<string>((resolve) => (onLost = resolve));
  await lock(onLost);
  await pretendOtherMachine();
  await using _next = await lockDirectory(directory, () => {}, { ...TIMING, answerTimeoutMs: 100 });
  vi.advanceTimersByTime(TIMING.answerIntervalMs);
  expect(await lost).toContain(`in use by process ${process.pid}`);
});

test("a holder whose files were deleted keeps the directory", async () => {
  await using _lock = await lock();
  for (const name of await lockFiles()) await rm(join(directory, "agent.lock", name));
  await expect.poll(lockFiles).toHaveLength(2);
  await expect(lock()).rejects.toThrow("in use by process");
});

test.each([
  ["a flipped bit", (text: string) => text.replace('"machine"', '"machind"')],
  ["a zeroed block", (text: string) => "\0".repeat(text.length)],
  ["a truncation", (text: string) => text.slice(0, 9)],
])("a lock with %s counts while its process runs, and not afterward", async (_, damage) => {
  const holder = await lock();
  const [id = ""] = (await lockFiles()).sort();
  const path = join(directory, "agent.lock", id);
  const text = damage(await readFile(path, "utf8"));
  await writeFile(path, text);
  // Without a readable holder, the attempts end only after ten seconds.
  let nowMs = 0;
  const now = vi.spyOn(performance, "now").mockImplementation(() => (nowMs += 60_000));
  onTestFinished(() => now.mockRestore());
  await expect(lock()).rejects.toThrow("is in use by");
  await holder[Symbol.asyncDispose]();
  await writeFile(path, text);
  await using _next = await lockDirectory(directory, () => {}, { ...TIMING, answerTimeoutMs: 100 });
  expect(await lockFiles()).not.toContain(id);
});
