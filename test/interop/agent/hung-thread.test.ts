/**
 * The call that opens a FIFO without a writer never returns, like one to a hung disk.
 *
 * @module-tag linux
 * @module-tag extended
 */
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { createDirectory, run, startDevAgent } from "../harness/index.ts";

test("an agent exits at a second signal although one of its threads hangs", async () => {
  const file = join(createDirectory(), "agent.hcl");
  writeFileSync(file, "");
  await using agent = await startDevAgent({ flags: [`-config-file=${file}`] });
  const { child } = agent.program;
  rmSync(file);
  await run(["mkfifo", file]);
  child.kill("SIGHUP");
  await expect.poll(() => agent.output).toContain("Reloading configuration");
  child.kill("SIGTERM");
  await expect.poll(() => agent.output).toContain("signal=terminated");
  child.kill("SIGTERM");
  await expect.poll(() => agent.isRunning).toBe(false);
});
