/**
 * @rollcall/client shares a lock with the command `lock`. `FULL_SIZE=1` runs 200 rounds.
 *
 * @module-tag extended
 */
import { appendFileSync, readFileSync, writeFileSync } from "node:fs";
import { Client } from "@rollcall/client";
import { expect, test } from "vitest";
import {
  createDirectory,
  eventually,
  IS_FULL_SIZE,
  PROGRAMS,
  run,
  startDevAgent,
  tagsOf,
} from "../harness/index.ts";

const ROUNDS = IS_FULL_SIZE ? 200 : 3;

for (const [program, implementation] of [
  ["consul-1.16", "consul-1.16"],
  ["consul-1.16", "rollcall"],
  ["rollcall", "rollcall"],
] as const) {
  const options = { tags: tagsOf(program), ...(IS_FULL_SIZE && { timeout: 900_000 }) };
  test(`never overlaps with the command of ${program}, on ${implementation}`, options, async () => {
    await using agent = await startDevAgent({ implementation });
    const address = `${agent.address}:8500`;
    const client = new Client(address);
    const directory = createDirectory();
    const log = `${directory}/log`;
    const readLog = async () => readFileSync(log, "utf8");
    const waitForSessions = (count: number) =>
      eventually(
        `there are ${count} sessions`,
        () => client.session.list(),
        ({ length }) => length === count,
      );
    const acquire = async () => {
      const lock = await client.lock("job/.lock", { value: "node", ttl: "10m" });
      appendFileSync(log, "node starts\n");
      return lock;
    };
    // In each round, the command waits while this program holds the lock, and then the other way
    // around.
    let lock = await acquire();
    for (let round = 0; round < ROUNDS; round += 1) {
      const end = `${directory}/${round}`;
      const script = `echo command starts >>${log}; until [ -e ${end} ]; do sleep 0.02; done; echo command ends >>${log}`;
      const command = run([PROGRAMS[program], "lock", `-http-addr=${address}`, "job", script]);
      await Promise.race([
        waitForSessions(2),
        command.then(({ stderr }) => Promise.reject(new Error(stderr))),
      ]);
      appendFileSync(log, "node ends\n");
      await lock.release();
      await eventually("the command starts", readLog, (text) => text.endsWith("command starts\n"));
      const next = acquire();
      await waitForSessions(2);
      writeFileSync(end, "");
      lock = await next;
      expect(await command).toEqual({ code: 0, stdout: "", stderr: "" });
      // The Go client destroys its session in the background, and can exit before that.
      for (const { ID } of await client.session.list()) {
        if (ID !== lock.fence.session) await client.session.destroy(ID);
      }
    }
    expect(lock.signal.aborted).toBe(false);
    await lock.release();
    const round = "node ends\ncommand starts\ncommand ends\nnode starts\n";
    expect(await readLog()).toBe(`node starts\n${round.repeat(ROUNDS)}`);
  });
}
