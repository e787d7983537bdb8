/**
 * The official Go client writes and reads each kind of record, with every field that it knows. go-client/ lists what a read
 * record lacks. Needs Go, and its module proxy or the downloaded modules.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { eventually, http, run, startAgentAt } from "../harness/testkit.ts";

const ADDRESS = "127.0.49.1";
const TOKEN = "e95b599e-166e-7d80-08ad-aee76e7ddf19";
const SETTINGS = `
  enable_script_checks = true
  acl { enabled = true default_policy = "allow" tokens { initial_management = "${TOKEN}" } }`;
/** Downloads the toolchain that the client requires if the installed one is older. */
const GO = ["env", "GOTOOLCHAIN=auto", "go"];
const SOURCES = fileURLToPath(new URL("go-client", import.meta.url));

/** The first build downloads the modules, and compiles the standard library. */
const TIMEOUT_MS = 300_000;

test("the Go client reads what it has written", { timeout: TIMEOUT_MS }, async ({ skip }) => {
  const directory = mkdtempSync(join(tmpdir(), "rollcall-go-"));
  try {
    const program = join(directory, "client");
    const built = await run([...GO, "build", "-C", SOURCES, "-o", program, "."]).catch(
      (error: unknown) => ({ code: null, stderr: String(error) }),
    );
    if (built.code !== 0) return skip(`the Go client cannot be built: ${built.stderr}`);
    const structs = (await run([program, "structs"])).stdout;
    await expect(structs).toMatchFileSnapshot("api-comparison/testdata/go-structs.txt");
    await using _agent = await startAgentAt(ADDRESS, [`-hcl=${SETTINGS}`]);
    await eventually(
      "a leader",
      () => http(ADDRESS, "/v1/status/leader"),
      ({ body }) => body.includes(ADDRESS),
    );
    const environment = [`CONSUL_HTTP_ADDR=${ADDRESS}:8500`, `CONSUL_HTTP_TOKEN=${TOKEN}`];
    const { stdout } = await run(["env", ...environment, program]);
    const lines = stdout.trim().split("\n");
    expect(lines.length).toBeGreaterThan(30);
    expect(lines.filter((line) => !line.endsWith(": ok"))).toEqual([]);
  } finally {
    rmSync(directory, { recursive: true });
  }
});
