/** Changes the servers of one datacenter, one at a time. */
import { Failure } from "../../base/command.ts";
import { httpsUrlOf } from "../cluster-files.ts";
import { changeMachine, onMachine, reconnect } from "./change-machine.ts";
import { changesVersion, describeUnsafeStop, runningOf, type DatacenterPlan } from "./plan-push.ts";
import { nextToRestart, type Stop } from "./quorum.ts";
import { hasChanges, type Push, type Target } from "./read-machines.ts";
import { prune, retire } from "./removed-machines.ts";

/**
 * Stops the removed servers, starts the stopped ones, reloads, and then restarts. A server that an
 * earlier push has left stopped comes first, so a repeated mistake touches no other server.
 *
 * @throws {Failure} at the first server that fails, or whose stop would cost the quorum
 */
export async function rollServers(push: Push, plan: DatacenterPlan, pushId: string): Promise<void> {
  const { group, servers, unselected, removals, isNew } = plan;
  const running = new Set(runningOf(servers));
  const pending = new Set(servers.filter(hasChanges));
  const pendingWith = (...actions: readonly string[]) =>
    [...pending].filter((target) => actions.includes(target.plan.action));

  const guard = async (node: string, kind: Stop["kind"], advice = ""): Promise<void> => {
    const mayLackCluster = isNew || group.servers.length === 0;
    if (mayLackCluster && (await group.observe()).voterCount === 0) return;
    const problem = await group.waitUntilSafe({ node, kind, running: [...running] });
    if (problem !== undefined) throw new Failure(describeUnsafeStop(node, problem) + advice);
  };

  const change = async (target: Target): Promise<void> => {
    const { name, node } = target.machine;
    const { hasLeader, caughtUp } = await group.observe();
    // A reload that leaves a broken server broken is no failure, and must not block a revocation.
    const mustWork = ["start", "restart"].includes(target.plan.action)
      ? hasLeader
      : caughtUp.includes(node);
    const session = await onMachine(name, () => reconnect(push, target));
    pending.delete(target);
    await changeMachine(push, session, target, {
      pushId,
      mayRestoreExecutable:
        [...pending].some((other) => other.state.isRunning && changesVersion(other)) ||
        unselected.some(({ installed }) => installed?.sha256 === target.facts.installed?.sha256),
      // An installation can take minutes, during which another server can fail.
      ...(target.plan.action === "restart" && { guard: () => guard(node, "restart") }),
      ...(mustWork && { verify: () => group.waitUntilCaughtUp([node], { needsVote: false }) }),
    });
    running.add(node);
  };

  // The new files revoke a removed server's key, which would cut that server off like a stop.
  const members = await group.readMembers();
  for (const former of push.directory.record.removed) {
    if (former.role !== "server" || former.datacenter !== group.datacenter) continue;
    const isRunning = removals.find((one) => one.former === former)?.remains.kind === "running";
    if (isRunning || members.get(former.node) === true) {
      const advice = `\n${former.node} is removed, but still runs. To make it give up its vote, run rollcall leave -http-addr=${httpsUrlOf(former.address)}. If the cluster has no leader, stop its agent instead.`;
      await guard(former.node, "stop", advice);
    }
    // The end of the push tries again, and reports a failure.
    if (!isRunning || (await retire(push, former, false)) !== undefined) continue;
    if ((await group.observe()).voterCount > 0) await prune(group, former.node);
  }
  for (const target of pendingWith("start")) await change(target);
  for (const target of pendingWith("reload", "nothing")) await change(target);

  // The leader is looked up each time, because an election can happen during the push.
  for (;;) {
    const restarts = [...pending].map((target) => ({ node: target.machine.node, target }));
    const next = restarts.length > 0 && nextToRestart(await group.observe(), restarts);
    if (!next) return;
    await guard(next.node, "restart");
    await change(next.target);
  }
}
