/**
 * Runs in the test process, before each test file. Loads the sources with switches in place of
 * those on disk, skips the tests that are not selected, and writes a journal. The journal is
 * written synchronously, because the process may hang or crash at any moment.
 */
import { appendFileSync, readFileSync } from "node:fs";
import * as nodeModule from "node:module";
import { relative } from "node:path";
import { aroundEach, beforeAll, beforeEach, expect } from "vitest";
import type { JournalEntry, Plan } from "./test-runner.ts";

/** The part of Node 24 that the types of Node 20 lack. */
interface ModuleHooks {
  registerHooks(hooks: {
    load(url: string, context: object, next: (url: string, context: object) => object): object;
  }): void;
  flushCompileCache(): void;
}

const hooks = nodeModule as unknown as ModuleHooks;
/** Vitest evaluates this file again for each test file, so the state of the process is global. */
const shared = globalThis as { mutationRun?: ReturnType<typeof start> };
const { plan, write, reached } = (shared.mutationRun ??= start());
const file = relative(process.cwd(), expect.getState().testPath ?? "");

write({ type: "file", file, pid: process.pid });
// The process is usually killed, and Node writes its cache only at a regular exit.
beforeAll(() => hooks.flushCompileCache());
beforeEach(({ task, skip }) => {
  if (plan.tests?.includes(task.id) === false) skip();
});
aroundEach(async (runTest, { task }) => {
  if (plan.tests?.includes(task.id) === false) return runTest();
  const startedAt = performance.now();
  reached.clear();
  write({ type: "test", id: task.id, name: task.name });
  await runTest();
  write({ type: "end", durationMs: performance.now() - startedAt });
  reached.clear();
});

function start() {
  const plan = JSON.parse(readFileSync(process.env["MUTATION_PLAN"] ?? "", "utf8")) as Plan;
  const write = (entry: JournalEntry): void =>
    appendFileSync(plan.journal, `${JSON.stringify(entry)}\n`);
  const reached = new Set<number>();
  const switchedOn = new Set(plan.switchedOn);
  const isOn = (change: number): boolean => {
    if (!reached.has(change)) {
      reached.add(change);
      write({ type: "reached", change });
    }
    return switchedOn.has(change);
  };
  Object.assign(globalThis, { [plan.switchName]: isOn });
  hooks.registerHooks({
    load: (url, context, next) => {
      const source = plan.sources[url];
      return source === undefined ? next(url, context) : { ...next(url, context), source };
    },
  });
  return { plan, write, reached };
}
