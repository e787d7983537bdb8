/**
 * @module-tag linux
 * @module-tag pkill
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { expect, test } from "vitest";
import { listProcesses, listWithPs } from "./process-list.ts";

test.each([
  ["/proc", listProcesses],
  ["ps", listWithPs],
])(
  "%s lists a process with its parent and group, but not its zombie",
  async (_, list) => {
    // The name looks like the fields that follow it, and `cat` never collects its child.
    const script = "printf 'a) Z 1 1' >/proc/$$/comm; echo; read line; true & exec cat";
    const child = spawn("sh", ["-c", script], { detached: true });
    const inGroup = () => list().filter(({ group }) => group === child.pid);
    const expected = [{ pid: child.pid, parent: process.pid }];

    await once(child.stdout, "data");
    expect(inGroup()).toMatchObject(expected);
    expect(inGroup()[0]?.startedAt).toBeGreaterThan(0);

    child.stdin.write("\necho\n");
    await once(child.stdout, "data");
    await expect.poll(inGroup, { timeout: 10_000 }).toMatchObject(expected);
    child.stdin.end();
    await once(child, "close");
  },
  20_000,
);
