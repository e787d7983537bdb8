/** `rollcall demo` as a real process. src/cli/demo/demo.test.ts tests its keys in virtual time. */
import { readdirSync } from "node:fs";
import { expect, test } from "vitest";
import { createDirectory, eventually, Program, ROLLCALL, run } from "../harness/index.ts";

const DEMO = [ROLLCALL, "demo", "-http-port=0", "-dns-port=0", "-shop-port=0"];

test("the tour passes, ignores the variables of another cluster, and leaves no file", async () => {
  const directory = createDirectory();
  const variables = [`TMPDIR=${directory}`, "CONSUL_HTTP_TOKEN=other", "HTTP_PROXY=127.0.0.1:1"];
  const { code, stdout, stderr } = await run(["env", ...variables, ...DEMO, "-tour"]);

  expect(code, stdout + stderr).toBe(0);
  expect(stdout).toContain("The tour passed.");
  expect(readdirSync(directory)).toEqual([]);
});

test("serves the web UI and the shop without a terminal, until Ctrl-C", async () => {
  const directory = createDirectory();
  await using demo = new Program(DEMO, { TMPDIR: directory });
  await eventually(
    "the demo runs",
    async () => demo.output,
    (output) => output.includes("The demo is running."),
  );

  const [ui = "", shop = ""] = demo.output.match(/http:\S+/g) ?? [];
  expect(await (await fetch(ui)).text()).toContain("<html");
  expect(await (await fetch(shop)).json()).toMatchObject({ total: "$18.00" });
  expect(readdirSync(directory)).toHaveLength(1);

  // The empty page Peerings offers this command.
  const flags = [`-http-addr=${new URL(ui).origin}`, "-name=other-cluster"];
  expect(await run([ROLLCALL, "peering", "generate-token", ...flags])).toMatchObject({ code: 0 });

  expect(await demo.kill("SIGINT")).toBe(0);
  expect(readdirSync(directory)).toEqual([]);
});

test("refuses the address of another machine", async () => {
  const { code, stderr } = await run([...DEMO, "-client=192.0.2.1"]);
  expect(stderr).toMatch(/^-client must be an IP address of this machine/);
  expect(code).toBe(1);
});
