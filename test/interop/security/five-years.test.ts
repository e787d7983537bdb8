/**
 * A cluster of `rollcall secure init` that nobody has touched for five years restarts.
 *
 * @module-tag extended
 */
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";
import { filesOf, readDirectory } from "../../../src/cli/secure/directory/index.ts";
import { nodePlatform } from "../../../src/platform/node/index.ts";
import { runOrThrow } from "../cluster/previous-release.ts";
import { DAY_MS, SteppedClock } from "../cluster/stepped-clock/stepped-clock.ts";
import { createDirectory, eventually, nextAddress, Program, ROLLCALL } from "../harness/index.ts";

test(
  "with the clock five years ahead, a new cluster restarts and accepts writes",
  { tags: ["libfaketime"] },
  async () => {
    const { disk } = nodePlatform();
    const clock = new SteppedClock();
    const work = createDirectory();
    const root = join(work, "secure");
    const servers = [nextAddress(), nextAddress(), nextAddress()];
    const client = nextAddress();
    const environment = Object.entries(clock.env).map(([name, value]) => `${name}=${value}`);
    const script = '. "$0"/operator/environment.sh && exec env "$@"';
    const operate = (...args: readonly string[]): Promise<string> =>
      runOrThrow(["sh", "-c", script, root, ...environment, ROLLCALL, ...args]);

    await runOrThrow([ROLLCALL, "secure", "init", `-output=${root}`, ...servers]);
    await operate("secure", "add-client", "-offline", "app-1");
    const directory = await readDirectory(disk, root);
    const commands: string[][] = [];
    for (const machine of directory.machines) {
      const configDir = join(work, machine.node);
      for (const [name, text] of await filesOf(disk, directory, machine)) {
        mkdirSync(dirname(join(configDir, name)), { recursive: true });
        const moved = text
          .replaceAll("/etc/rollcall.d", configDir)
          .replaceAll("/var/lib/rollcall", `${configDir}-data`);
        writeFileSync(join(configDir, name), moved);
      }
      const address = machine.address || client;
      const flags = [`-config-dir=${configDir}`, `-bind=${address}`, `-client=${address}`];
      commands.push([ROLLCALL, "agent", ...flags, "-retry-interval=1s"]);
    }
    const startAll = () => commands.map((argv) => new Program(argv, clock.env));
    const writeThroughClient = (key: string) =>
      eventually(
        `the write of ${key}`,
        () => operate("kv", "put", `-http-addr=http://${client}:8500`, key, key),
        (output) => output.includes("Success"),
      );

    const agents = startAll();
    await operate("secure", "create-tokens");
    await writeThroughClient("today");

    // The servers keep running meanwhile, because `server_rejoin_age_max` limits a stop to a week.
    clock.step(5 * 366 * DAY_MS);
    await writeThroughClient("running");
    await Promise.all(agents.map((agent) => agent.kill("SIGKILL")));
    const restarted = startAll();
    await writeThroughClient("later");
    expect(await operate("kv", "get", "-recurse")).toBe(
      "later:later\nrunning:running\ntoday:today\n",
    );
    const year = String(new Date(clock.wallMs).getUTCFullYear());
    for (const { output } of restarted) expect(output).toContain(`\n${year}-`);
  },
);
