/**
 * `rollcall recover`: output and confirmation. The inspection is tested in
 * src/server/voters/disaster-recovery.test.ts.
 */
import { expect, test } from "vitest";
import { kvs } from "../server/endpoints/testkit.ts";
import { noLogger } from "../platform/index.ts";
import { simPlatform, type SimPlatform } from "../platform/sim/index.ts";
import { bootstrap } from "../raft/index.ts";
import { toWalEntry } from "../raft/core/entry.ts";
import { openRaftStorage } from "../server/consensus/raft-storage.ts";
import { encodeCommand } from "../server/state/index.ts";
import { Failure } from "./base/command.ts";
import { parseCommandFlags } from "./base/flags.ts";
import { recover as command } from "./recover.ts";
import { createTestHost } from "./testkit.ts";

const CONFIGURATION = {
  servers: ["one", "two", "three"].map((id) => {
    return { id, address: `${id}:8300`, suffrage: "voter" as const };
  }),
};

async function writeDataDir(
  platform: SimPlatform,
  id: string,
  terms: readonly number[],
  configuration = CONFIGURATION,
): Promise<void> {
  const dataDir = `/${id}`;
  await platform.disk.makeDirectory(dataDir);
  await platform.disk.replace(`${dataDir}/node-id`, Buffer.from(id));
  const { wal } = await openRaftStorage(platform, noLogger, dataDir);
  await bootstrap(wal, configuration);
  const entries = terms.map((term, at) => {
    const data = encodeCommand(kvs("set", `key${at + 2}`, {}));
    return toWalEntry({ index: at + 2, term, type: "command", data });
  });
  await wal.append(entries);
  await wal[Symbol.asyncDispose]();
}

async function recover(platform: SimPlatform, argv: readonly string[], line = "") {
  const { host, output } = createTestHost(platform, { readLine: () => Promise.resolve(line) });
  const running = command.run({ ...host, ...parseCommandFlags(command.flags, argv), argv });
  const failed = (error: unknown): number => {
    if (!(error instanceof Failure)) throw error;
    output.stderr = error.message;
    return error.exitCode;
  };
  return { exitCode: await platform.clock.until(running.catch(failed)), ...output };
}
async function twoDataDirs(): Promise<SimPlatform> {
  const platform = simPlatform({ seed: 1 });
  await platform.clock.until(writeDataDir(platform, "one", [2, 2, 2]));
  await platform.clock.until(writeDataDir(platform, "two", [2, 3]));
  return platform;
}

test("describes each directory, the safest one, and divergent entries", async () => {
  const { exitCode, stdout } = await recover(await twoDataDirs(), ["/one", "/two"]);
  expect(exitCode).toBe(0);
  expect(stdout).toBe(`/one
  Server      one
  Last index  4 of term 2
  Log         entries 1 to 4
  Snapshot    none
  Servers     as of index 1:
              one at one:8300
              two at two:8300
              three at three:8300
  Damage      none

/two
  Server      two
  Last index  3 of term 3
  Log         entries 1 to 3
  Snapshot    none
  Servers     as of index 1:
              one at one:8300
              two at two:8300
              three at three:8300
  Damage      none

Safest: /two, with the most recent log: index 3 of term 3.

These directories cover a majority of the servers. Start those servers together to elect a
leader with no data loss. Recover only if that fails.

No acknowledged writes will be lost.

Only /one has entries 3 to 4. A later leader continued without them, so they were never acknowledged:
  3 of term 2: KVS set key3
  4 of term 2: KVS set key4
`);
});

test("lists the missing voters if a majority is missing", async () => {
  const { stdout } = await recover(await twoDataDirs(), ["/one"]);
  expect(stdout).toContain(`Safest: /one, with the most recent log: index 4 of term 2.

Possible losses, including acknowledged writes:
  - writes that only two at two:8300 had stored (missing)
  - writes that only three at three:8300 had stored (missing)
`);
});

test.each([
  ["anything but yes", "y", [], 1, "Nothing was changed."],
  ["yes", "yes", [], 0, "Recovered /one with snapshot 2-4-"],
  ["nothing, with -yes", "", ["-yes"], 0, "Recovered /one with snapshot 2-4-"],
])("-apply, answered with %s", async (_, line, flags, exitCode, expected) => {
  const platform = await twoDataDirs();
  const run = await recover(platform, ["-apply", ...flags, "-address=new:8300", "/one"], line);
  expect(run.exitCode).toBe(exitCode);
  expect(run.stdout).toContain(expected);
  const { stdout } = await recover(platform, ["/one"]);
  expect(stdout.includes("one at new:8300")).toBe(exitCode === 0);
});

test("recovers nothing if one directory has a newer format", async () => {
  const platform = await twoDataDirs();
  await platform.disk.replace("/two/data-format", Buffer.from('{"format":3,"written_by":"2.0.0"}'));
  expect(await recover(platform, ["-apply", "-yes", "/one", "/two"])).toMatchObject({
    exitCode: 1,
    stdout: "",
    stderr: expect.stringContaining("Use Rollcall 2.0.0 or later") as unknown,
  });
});

test("recovers nothing if one directory belongs to another cluster", async () => {
  const platform = await twoDataDirs();
  const servers = [{ id: "staging", address: "one:8300", suffrage: "voter" as const }];
  await platform.clock.until(writeDataDir(platform, "staging", [9], { servers }));

  const run = await recover(platform, ["-apply", "-yes", "/one", "/staging"]);
  expect(run.exitCode).toBe(1);
  expect(run.stderr).toContain("/one and /staging have no server in common");
  expect(run.stdout).not.toContain("Safest");
});

test("reports missing arguments and files", async () => {
  const platform = simPlatform({ seed: 1 });
  expect((await recover(platform, [])).stderr).toBe("Missing DATA-DIR argument");
  expect((await recover(platform, ["-apply", "/one", "-address=new:8300"])).stderr).toContain(
    "Flags must come first",
  );
  expect(await recover(platform, ["-apply", "-yes", "/none"])).toMatchObject({ exitCode: 1 });
  await platform.clock.until(writeDataDir(platform, "one", [2]));
  await platform.disk.remove("/one/node-id");
  const { stderr } = await recover(platform, ["-apply", "-yes", "/one"]);
  expect(stderr).toContain('the "node-id" file is missing');
  await platform.disk.replace("/one/node-id", new Uint8Array(36));
  const empty = await recover(platform, ["-apply", "-yes", "-address=10.0.0.1:8300", "/one"]);
  expect(empty.stderr).toContain('the "node-id" file is missing or empty');
});
