/**
 * The official Go client writes and reads each kind of record, with every field that it knows.
 * go-client/ lists what a read record lacks. The first build downloads the modules.
 *
 * @module-tag go
 * @module-tag nightly
 */
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { createDirectory, eventually, run, startDevAgent } from "../harness/index.ts";

const TOKEN = "e95b599e-166e-7d80-08ad-aee76e7ddf19";
const SETTINGS = `
  enable_script_checks = true
  acl { enabled = true default_policy = "allow" tokens { initial_management = "${TOKEN}" } }`;
/** Downloads the toolchain that the client requires if the installed one is older. */
const GO = ["env", "GOTOOLCHAIN=auto", "CGO_ENABLED=0", "go"];
/** Without optimization and debugging information, the first build is faster. */
const BUILD = ["build", "-gcflags=all=-N -l -dwarf=false", "-ldflags=-s -w", "-buildvcs=false"];
const SOURCES = fileURLToPath(new URL("go-client", import.meta.url));

test("the Go client reads what it has written", async () => {
  const program = join(createDirectory(), "client");
  const built = await run([...GO, "-C", SOURCES, ...BUILD, "-o", program, "."]);
  expect(built.code, built.stderr).toBe(0);
  const structs = (await run([program, "structs"])).stdout;
  await expect(structs).toMatchFileSnapshot(
    "../consul-1.16/api-comparison/testdata/go-structs.txt",
  );
  await using agent = await startDevAgent({ flags: [`-hcl=${SETTINGS}`], token: TOKEN });
  await eventually(
    "the agent is in the catalog",
    () => agent.request(`/v1/health/node/${agent.name}`),
    ({ body }) => body.includes("serfHealth"),
  );
  const environment = [`CONSUL_HTTP_ADDR=${agent.address}:8500`, `CONSUL_HTTP_TOKEN=${TOKEN}`];
  const { stdout } = await run(["env", ...environment, program]);
  const lines = stdout.trim().split("\n");
  expect(lines.length).toBeGreaterThan(30);
  expect(lines.filter((line) => !line.endsWith(": ok"))).toEqual([]);
});
