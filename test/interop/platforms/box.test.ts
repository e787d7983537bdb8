/**
 * Tests that a box confines its programs.
 *
 * @module-tag ci
 * @module-tag root-namespaces
 * @module-tag cgroups
 */
import { existsSync } from "node:fs";
import { expect, test } from "vitest";
import { run } from "../harness/index.ts";
import { Box } from "./box.ts";

const findCgroups = async (name: string): Promise<string> =>
  (await run(["find", "/sys/fs/cgroup", "-type", "d", "-name", name])).stdout;

test("a box changes no file and no kernel setting outside, and has no link out", async () => {
  await using box = await Box.start();
  const files = ["etc", "opt", "run", "usr", "var"].map((top) => `/${top}/made-in-a-box`);
  await box.output(`touch ${files.join(" ")}`);
  expect(files.filter((file) => existsSync(file))).toEqual([]);
  const rewritten = await box.run("echo $(</proc/sys/vm/swappiness) >/proc/sys/vm/swappiness");
  expect(rewritten.stderr).toContain("Read-only file system");
  const links = await box.output("ip -brief link show up | cut -d ' ' -f 1 | sort");
  expect(links.split("\n")).toEqual(["eth0-end@eth0", "eth0@eth0-end", "lo"]);
});

test("the end of a box ends its processes, and removes the cgroups that they made", async () => {
  const name = `made-in-a-box-${process.pid}`;
  {
    await using box = await Box.start();
    await box.output(`cd /sys/fs/cgroup; [ ! -d memory ] || cd memory; mkdir ${name}
      setsid sleep 600 &>/dev/null & echo $! >${name}/cgroup.procs`);
    expect(await findCgroups(name)).not.toBe("");
  }
  // The kernel removes only a cgroup without processes.
  expect(await findCgroups(name)).toBe("");
});

test("a box has the CPU weight that its test asks for", async () => {
  await using box = await Box.start([], { cpuWeight: 3 });
  const { stdout } = await box.run("cd /sys/fs/cgroup; cat cpu.weight cpu*/cpu.shares");
  expect(stdout, "the cgroups need a CPU controller").toMatch(/^(300|3072)\n/);
});
