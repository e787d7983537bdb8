/**
 * An agent in imitated control groups of version 2.
 *
 * @module-tag root-namespaces
 * @module-tag nightly
 */
import { expect, test } from "vitest";
import { eventually, Program, PROGRAMS } from "../harness/index.ts";

/** Starts a program in the group /a/b. Its first argument is the group that has 512 MiB. */
const IN_GROUP = `
  set -e
  ip link set lo up
  mount -t tmpfs none /sys/fs/cgroup
  cd /sys/fs/cgroup
  mkdir -p a/b
  for group in a a/b; do
    echo max | tee $group/memory.max > $group/memory.high
  done
  echo 536870912 > $1/memory.max
  echo 0::/a/b > groups
  mount --bind groups /proc/$$/cgroup
  shift
  exec "$@"`;

test.for([
  ["its own group", "a/b"],
  ["the parent group, as in a systemd slice", "a"],
] as const)("an agent has three quarters of the memory of %s", async ([, group]) => {
  const shell = ["unshare", "--mount", "--net", "sh", "-c", IN_GROUP, "sh", group];
  await using agent = new Program([...shell, PROGRAMS.rollcall, "agent", "-dev"]);
  const readLimit = async () => /Memory limit: bytes=(\d+)/.exec(agent.output)?.[1];
  expect(await eventually("the agent logs its limit", readLimit, Boolean)).toBe("427819008");
});
