/**
 * Profiles of an agent, read by Go's pprof tool and by the real `consul debug`.
 *
 * @module-tag go
 * @module-tag nightly
 */
import { readdirSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import { createDirectory, nextAddress, PROGRAMS, run, startDevAgent } from "../harness/index.ts";

const ADDRESS = nextAddress();
beforeAll(async () => {
  await startDevAgent({ address: ADDRESS });
});

/** Returns the output of `go tool pprof -top` for a file. */
async function top(file: string): Promise<string> {
  const { code, stdout, stderr } = await run(["go", "tool", "pprof", "-top", file]);
  expect(code, stderr).toBe(0);
  return stdout;
}

test.each([
  ["profile?seconds=1", /^Type: cpu$/m],
  ["heap", /^Type: inuse_space$/m],
  ["goroutine", /^Type: goroutine$[^]* (?:Timeout|TCPServerWrap|TCPSocketWrap)$/m],
])("go tool pprof reads %s", async (name, expected) => {
  const response = await fetch(`http://${ADDRESS}:8500/debug/pprof/${name}`);
  const file = join(createDirectory(), "profile");
  writeFileSync(file, Buffer.from(await response.arrayBuffer()));
  expect(await top(file)).toMatch(expected);
});

test("consul debug records profiles", { tags: ["consul-1_16"] }, async () => {
  const output = join(createDirectory(), "debug");
  const flags = [
    "-duration=10s",
    "-interval=5s",
    "-capture=pprof",
    "-archive=false",
    `-output=${output}`,
  ];
  const command = [PROGRAMS["consul-1.16"], "debug", `-http-addr=${ADDRESS}:8500`, ...flags];
  const { code, stdout, stderr } = await run(command);
  expect({ code, stderr }, stdout).toEqual({ code: 0, stderr: "" });
  const [interval = ""] = readdirSync(output).filter((name) => /^\d/.test(name));
  for (const file of ["trace.out", `${interval}/goroutine.prof`, `${interval}/heap.prof`]) {
    expect(statSync(join(output, file)).size, file).toBeGreaterThan(0);
  }
  expect(await top(join(output, "profile.prof"))).toMatch(/^Type: cpu$/m);
});
