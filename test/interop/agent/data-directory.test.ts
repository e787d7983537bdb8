/**
 * Several agents, as processes, on one data directory.
 *
 * @module-tag ci
 */
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";
import {
  AgentProcess,
  createDirectory,
  eventually,
  nextAddress,
  ROLLCALL,
  run,
  type Implementation,
} from "../harness/index.ts";

const startServer = (dataDirectory: string): AgentProcess =>
  new AgentProcess("server", { dataDirectory, flags: ["-bootstrap"] });

async function put(server: AgentProcess, key: string): Promise<void> {
  await eventually(`${server.name} is the leader`, () => server.fetchLeader(), Boolean);
  const { status, body } = await server.request(`/v1/kv/${key}`, { method: "PUT", body: key });
  expect(status, body).toBe(200);
}

test("a second server exits at once and names the first, also if that one is paused", async () => {
  const directory = createDirectory();
  await using first = startServer(directory);
  await put(first, "a");
  const { child } = first.program;
  const holder = `is in use by process ${child.pid} on host `;
  const expectRefusal = async (): Promise<void> => {
    const second = startServer(directory);
    await expect.poll(() => second.program.child.exitCode).toBe(1);
    await expect.poll(() => second.output).toContain(holder);
  };
  await expectRefusal();
  const recovery = await run([ROLLCALL, "recover", "-apply", "-yes", directory]);
  expect(recovery).toMatchObject({ code: 1, stderr: expect.stringContaining(holder) as unknown });
  child.kill("SIGSTOP");
  await expectRefusal();
  child.kill("SIGCONT");
  await put(first, "b");
});

test("a server starts at once after the previous one was killed", async () => {
  const first = startServer(createDirectory());
  await put(first, "a");
  await first.kill("SIGKILL");
  await using second = startServer(first.dataDirectory);
  await put(second, "b");
  expect((await second.request("/v1/kv/a?raw")).body).toBe("a");
});

test(
  "Consul 1.16.4 loads the client's directory that Rollcall has rewritten",
  { tags: ["consul-1_16"] },
  async () => {
    const [dataDirectory, address] = [createDirectory(), nextAddress()];
    const recording = new URL(
      "../../../src/agent/testdata/consul-1.16-data-dir.json",
      import.meta.url,
    );
    const { files } = JSON.parse(await readFile(recording, "utf8")) as {
      files: Record<string, string>;
    };
    for (const [path, text] of Object.entries(files)) {
      await mkdir(dirname(join(dataDirectory, path)), { recursive: true });
      await writeFile(join(dataDirectory, path), text);
    }
    const runClient = async (implementation: Implementation): Promise<unknown> => {
      await using client = new AgentProcess("client", {
        implementation,
        name: "c1",
        address,
        dataDirectory,
      });
      const read = async (path: string) =>
        Object.keys((await client.request(path)).json() as object).sort();
      const ids = await eventually(
        "the agent responds",
        () => Promise.all([read("/v1/agent/services"), read("/v1/agent/checks")]),
        () => true,
      );
      expect(client.output).not.toMatch(/Failed (?:decoding|to restore)/);
      return ids;
    };
    const before = await runClient("consul-1.16");
    expect(await runClient("rollcall")).toEqual(before);
    expect(await runClient("consul-1.16")).toEqual(before);
  },
);
