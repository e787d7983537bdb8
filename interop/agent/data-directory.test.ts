/** Several agents, as processes, on one data directory. */
import { mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { CONSUL_1_16 } from "../harness/consul-1.16.ts";
import { eventually, http, Program, ROLLCALL, run } from "../harness/testkit.ts";

const FIRST = "127.0.0.31";
const SECOND = "127.0.0.32";

let directory: string;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "rollcall-data-"));
});
afterEach(() => rm(directory, { recursive: true, force: true }));

const server = (address: string): readonly [string, ...string[]] => [
  ROLLCALL,
  "agent",
  "-server",
  "-bootstrap",
  `-node=${address}`,
  `-bind=${address}`,
  `-client=${address}`,
  `-data-dir=${directory}`,
];

const put = (address: string, key: string): Promise<unknown> =>
  eventually(
    `a write of ${key}`,
    () => http(address, `/v1/kv/${key}`, { method: "PUT", body: key }),
    ({ status }) => status === 200,
  );

test("a second server exits at once and names the first, also if that one is paused", async () => {
  await using first = new Program(server(FIRST));
  await put(FIRST, "a");
  const holder = `is in use by process ${first.child.pid} on host `;
  const second = await run(server(SECOND));
  expect(second).toMatchObject({ code: 1, stdout: expect.stringContaining(holder) as unknown });
  const recovery = await run([ROLLCALL, "recover", "-apply", "-yes", directory]);
  expect(recovery).toMatchObject({ code: 1, stderr: expect.stringContaining(holder) as unknown });
  first.child.kill("SIGSTOP");
  expect((await run(server(SECOND))).stdout).toContain(holder);
  first.child.kill("SIGCONT");
  await put(FIRST, "b");
});

test("a server starts at once after the previous one was killed", async () => {
  {
    await using first = new Program(server(FIRST));
    await put(FIRST, "a");
    await first.kill("SIGKILL");
  }
  await using _second = new Program(server(SECOND));
  await put(SECOND, "b");
  expect((await http(SECOND, "/v1/kv/a?raw")).body).toBe("a");
});

test.skipIf(CONSUL_1_16 === undefined)(
  "Consul 1.16.4 loads the client's directory that Rollcall has rewritten",
  async () => {
    const recording = new URL(
      "../../src/agent/testdata/consul-1.16-data-dir.json",
      import.meta.url,
    );
    const { files } = JSON.parse(await readFile(recording, "utf8")) as {
      files: Record<string, string>;
    };
    for (const [path, text] of Object.entries(files)) {
      await mkdir(dirname(join(directory, path)), { recursive: true });
      await writeFile(join(directory, path), text);
    }
    const flags = [
      "agent",
      "-node=c1",
      `-bind=${FIRST}`,
      `-client=${FIRST}`,
      `-data-dir=${directory}`,
    ];
    const runClient = async (program: string): Promise<unknown> => {
      await using client = new Program([program, ...flags]);
      const read = async (path: string) =>
        Object.keys((await http(FIRST, path)).json() as object).sort();
      const ids = await eventually(
        "the agent responds",
        () => Promise.all([read("/v1/agent/services"), read("/v1/agent/checks")]),
        () => true,
        60_000,
      );
      expect(client.output).not.toMatch(/Failed (?:decoding|to restore)/);
      return ids;
    };
    const before = await runClient(CONSUL_1_16 ?? "");
    expect(await runClient(ROLLCALL)).toEqual(before);
    expect(await runClient(CONSUL_1_16 ?? "")).toEqual(before);
  },
  180_000,
);
