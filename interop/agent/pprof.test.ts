/** Profiles of an agent, read by Go's pprof tool and by the real `consul debug`. */
import { spawnSync } from "node:child_process";
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { Agent } from "../../src/agent/index.ts";
import { startAgentAt, run } from "../harness/testkit.ts";

const ADDRESS = "127.0.22.70";
const hasGo = spawnSync("go", ["version"]).status === 0;
const directory = mkdtempSync(join(tmpdir(), "rollcall-pprof-"));
let agent: Agent;

beforeAll(async () => {
  agent = await startAgentAt(ADDRESS, ["-node=here"]);
});
afterAll(async () => {
  await agent[Symbol.asyncDispose]();
  rmSync(directory, { recursive: true, force: true });
});

/** Returns what `go tool pprof -top` prints for a file. */
async function top(file: string): Promise<string> {
  const { code, stdout, stderr } = await run(["go", "tool", "pprof", "-top", file]);
  expect(code, stderr).toBe(0);
  return stdout;
}

test.skipIf(!hasGo).each([
  ["profile?seconds=1", /^Type: cpu$/m],
  ["heap", /^Type: inuse_space$/m],
  ["goroutine", /^Type: goroutine$[^]* (?:Timeout|TCPServerWrap|TCPSocketWrap)$/m],
])(
  "go tool pprof reads %s",
  async (name, expected) => {
    const response = await fetch(`http://${ADDRESS}:8500/debug/pprof/${name}`);
    const file = join(directory, "profile");
    writeFileSync(file, Buffer.from(await response.arrayBuffer()));
    expect(await top(file)).toMatch(expected);
  },
  // Go builds the tool at its first use.
  300_000,
);

test("consul debug records profiles", async () => {
  const output = join(directory, "debug");
  rmSync(output, { recursive: true, force: true });
  const flags = ["-duration=10s", "-interval=5s", "-capture=pprof", "-archive=false"];
  const recorded = await run([
    "consul",
    "debug",
    `-http-addr=${ADDRESS}:8500`,
    ...flags,
    `-output=${output}`,
  ]);
  expect(recorded, recorded.stderr).toMatchObject({ code: 0, stderr: "" });
  const [interval = ""] = readdirSync(output).filter((name) => /^\d+$/.test(name));
  const files = readdirSync(join(output, interval));
  // The command does not wait for the last ones.
  expect(files).toEqual(expect.arrayContaining(["goroutine.prof", "heap.prof", "profile.prof"]));
  if (hasGo) expect(await top(join(output, interval, "profile.prof"))).toMatch(/^Type: cpu$/m);
}, 60_000);
