/**
 * Carries out a plan. Each step can be repeated, and the next plan finds what is still missing, so
 * a push stores no progress of its own.
 */
import { createUuid } from "../../../model/index.ts";
import { Failure } from "../../base/command.ts";
import { recordInstalledKeys } from "../certificates/index.ts";
import { createDatacenters } from "../create-cluster.ts";
import { readDirectory, revokedKeysOf, updateRecord } from "../directory/index.ts";
import { changeMachine, onMachine, reconnect } from "./change-machine.ts";
import { formatParagraphs } from "./format-plan.ts";
import { isUpgrade, type DatacenterPlan, type PushPlan } from "./plan-push.ts";
import { hasChanges, type Problem, type Push, type Target } from "./read-machines.ts";
import { forgetDestination, prune, retire } from "./removed-machines.ts";
import { rollServers } from "./roll-servers.ts";
import { saveBackup } from "./save-backup.ts";
import { Unreachable } from "./ssh-session.ts";
import { CONCURRENCY, mapConcurrently } from "./ssh-sessions.ts";

/** Apps can't reach their agent while it restarts, so only this share restarts at once. */
const RESTARTING_SHARE = 0.1;

/**
 * Returns what has kept a machine or a datacenter from its desired state without stopping the push.
 *
 * @throws {Failure} at the first failure of a machine
 */
export async function applyPlan(push: Push, plan: PushPlan): Promise<readonly Problem[]> {
  const { datacenters } = plan;
  for (const datacenter of datacenters.filter(isUpgrade)) await saveBackup(push, datacenter.group);
  const pushId = await recordPush(push, plan);
  for (const datacenter of datacenters) await rollServers(push, datacenter, pushId);

  // A restored leader would deregister the clients that don't know the new servers yet. All other
  // clients come after their tokens.
  const problems = [...plan.skipped];
  const clients = datacenters.flatMap((datacenter) => datacenter.clients);
  const early = datacenters.flatMap(({ backup, clients: own }) =>
    backup === undefined ? [] : own.filter(({ state }) => state.isRunning),
  );
  const late = clients.filter((client) => !early.includes(client));
  const reached = (targets: readonly Target[]): readonly Target[] =>
    targets.filter(({ machine }) => !problems.some(({ name }) => name === machine.name));

  problems.push(...(await changeClients(push, early, pushId)));
  for (const { group, backup } of datacenters) {
    if (backup !== undefined) await group.waitUntilJoined(nodesOf(reached(early)));
  }
  problems.push(...(await createClustersAndTokens(push, datacenters)));
  problems.push(...(await changeClients(push, late, pushId)));
  await recordKeys(push, reached(plan.targets));

  for (const datacenter of datacenters) {
    const { group, servers, clients: own } = datacenter;
    await finishRemovals(push, datacenter);
    const lack =
      (await group.waitUntilCaughtUp(nodesOf(servers), { needsVote: true })) ??
      (await group.waitUntilJoined(nodesOf(reached(own))));
    if (lack !== undefined) problems.push({ name: group.datacenter, text: `${lack}.` });
  }
  return problems;
}

const nodesOf = (targets: readonly Target[]): string[] =>
  targets.map(({ machine }) => machine.node);

/**
 * Adds a new ID to the directory before any machine gets it, so that an interrupted push doesn't
 * make the directory look outdated. A push without changes leaves other copies up to date.
 */
async function recordPush({ context, directory }: Push, plan: PushPlan): Promise<string> {
  const pushId = createUuid(context.platform.random.bytes(16));
  await updateRecord(context.platform, directory.root, (record) => {
    const known = new Set(revokedKeysOf(record));
    // After `-force`, a machine that needs no change keeps the other copy's ID.
    const adopted = plan.targets.flatMap((one) => (hasChanges(one) ? [] : one.state.lastPushId));
    const own = plan.targets.some(hasChanges) ? [pushId] : [];
    return {
      pushes: [...new Set([...record.pushes, ...adopted, ...own])],
      revokedKeys: [...record.revokedKeys, ...plan.revokedKeys.filter((key) => !known.has(key))],
    };
  });
  return pushId;
}

/** Records the certificates that the machines run, on which the next step of a new CA depends. */
function recordKeys({ context, directory }: Push, targets: readonly Target[]): Promise<void> {
  return updateRecord(context.platform, directory.root, (record) =>
    targets.reduce((last, { machine, desired }) => {
      const files = new Map(Object.entries(desired.files));
      return { ...last, ...recordInstalledKeys(machine.name, files)(last) };
    }, record),
  );
}

/** Changes one client alone, so that a mistake costs only that one, and then several at a time. */
async function changeClients(
  push: Push,
  clients: readonly Target[],
  pushId: string,
): Promise<readonly Problem[]> {
  const skipped: Problem[] = [];
  const change = async (target: Target): Promise<boolean> => {
    const { name, ssh } = target.machine;
    const session = await onMachine(name, () =>
      reconnect(push, target).catch((error: unknown) => {
        if (!(error instanceof Unreachable)) throw error;
        skipped.push({ name, text: error.message });
      }),
    );
    // Clients of the previous version work with the new servers.
    if (session) await changeMachine(push, session, target, { pushId, mayRestoreExecutable: true });
    await push.sessions.release(ssh);
    return session !== undefined;
  };

  const [restarts, others] = [true, false].map((isRestart) =>
    clients.filter((one) => hasChanges(one) && (one.plan.action === "restart") === isRestart),
  );
  const share = Math.ceil(RESTARTING_SHARE * clients.length);
  for (const [targets = [], limit] of [
    [others, CONCURRENCY],
    [restarts, Math.min(CONCURRENCY, share)],
  ] as const) {
    let count = 0;
    for (const target of targets) {
      count += 1;
      if (await change(target)) break;
    }
    await mapConcurrently(targets.slice(count), change, limit);
  }
  return skipped;
}

/** A missing token is reported, but must not keep a revocation from the clients. */
async function createClustersAndTokens(
  { context, directory: { root, primary } }: Push,
  plans: readonly DatacenterPlan[],
): Promise<readonly Problem[]> {
  const datacenters = plans.map(({ group }) => group.datacenter);
  const restored = plans.find(({ backup }) => backup !== undefined);
  const restore = restored && { datacenter: restored.group.datacenter, backup: restored.backup };
  const directory = await readDirectory(context.platform.disk, root);
  try {
    await createDatacenters(context, { ...directory, datacenters }, { restore });
    return [];
  } catch (error) {
    if (!(error instanceof Failure) || plans.some(({ isNew }) => isNew)) throw error;
    if ((await plans[0]?.group.observe())?.hasLeader !== true) throw error;
    return [{ name: primary, text: error.message }];
  }
}

/** A removed machine is usually dead, so it is tried once, and isn't a failure of the push. */
async function finishRemovals(push: Push, { group, removals }: DatacenterPlan): Promise<void> {
  const { context, directory } = push;
  await mapConcurrently(removals, async ({ former, remains }) => {
    const { name, node, datacenter } = former;
    if (remains.kind === "unreachable") {
      const text = `${remains.reason}\nIts key is revoked, but its other secrets remain. If the machine still exists, disable its agent and delete ${directory.configDir}.`;
      context.stderr(`Warning for ${formatParagraphs([{ name: `${name} (removed)`, text }])}`);
    } else if (remains.kind !== "gone") {
      await onMachine(name, () => retire(push, former, true));
      context.stdout(`Stopped ${name}, and deleted its configuration.\n`);
    }
    const isReused = directory.machines.some(
      (machine) => machine.node === node && machine.datacenter === datacenter,
    );
    if (!isReused) await prune(group, node);
    await forgetDestination(push, former);
  });
}
