/**
 * Carries out a plan. Each step can be repeated, and the next plan finds what is still missing, so
 * a push stores no progress of its own.
 */
import { createUuid } from "../../../model/index.ts";
import { Failure, type CommandContext } from "../../base/command.ts";
import { readOperatorVariable, timeoutMsOf } from "../acl-connection.ts";
import { recordInstalledKeys } from "../certificates/index.ts";
import { createDatacenters } from "../create-cluster.ts";
import { readDirectory, revokedKeysOf, updateRecord } from "../directory/index.ts";
import { changeMachine, onMachine, reconnect } from "./change-machine.ts";
import { finishRemovals } from "./finish-removals.ts";
import { isUpgrade, type DatacenterPlan, type PushPlan } from "./plan-push.ts";
import { hasChanges, type Problem, type Push, type Target } from "./read-machines.ts";
import { rollServers } from "./roll-servers.ts";
import { saveBackup } from "./save-backup.ts";
import { Unreachable, type SshSession } from "./ssh-session.ts";
import { CONCURRENCY, mapConcurrently } from "./ssh-sessions.ts";
import { waitFor } from "./wait-for.ts";

/** Apps can't reach their agent while it restarts, so only this share restarts at once. */
const RESTARTING_SHARE = 0.1;
/** The time for which a restore waits for the clients to find the new servers. */
const JOIN_TIMEOUT_MS = 15_000;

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
  await findCutOff(push, reached(early), JOIN_TIMEOUT_MS);
  problems.push(...(await createClustersAndTokens(push, datacenters)));
  problems.push(...(await changeClients(push, late, pushId)));
  await recordKeys(push, reached(plan.targets));

  for (const datacenter of datacenters) {
    const { group, servers } = datacenter;
    problems.push(...(await finishRemovals(push, datacenter)));
    const nodes = servers.map(({ machine }) => machine.node);
    const lack = await group.waitUntilCaughtUp(nodes, { needsVote: true });
    if (lack !== undefined) problems.push({ name: group.datacenter, text: `${lack}.` });
  }
  // A change of the servers can cut off a client that has none of its own.
  const hasChangedServers = datacenters.some(({ servers }) => servers.some(hasChanges));
  const unproven = reached(clients).filter(
    (client) => !client.isConnected || (hasChangedServers && !hasChanges(client)),
  );
  return [...problems, ...(await findCutOff(push, unproven, timeoutMsOf(push.context)))];
}

/** Returns the clients that reach no server within a time, which they all share. */
async function findCutOff(push: Push, clients: readonly Target[], timeoutMs: number) {
  const { context, sessions } = push;
  const { clock } = context.platform;
  const endMs = clock.now() + timeoutMs;
  const found = await mapConcurrently(clients, async (target): Promise<Problem[]> => {
    const { name, ssh } = target.machine;
    try {
      const session = await sessions.open(ssh);
      await session.serve(target.delivery.upload);
      const text = await waitFor(context, endMs - clock.now(), () => ping(session, target));
      return text === undefined ? [] : [{ name, text: `${text}.` }];
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      return [{ name, text: error.message }];
    } finally {
      await sessions.release(ssh);
    }
  });
  return found.flat();
}

/** Asks the client itself, because the member list is slow to show that it is cut off. */
async function ping(session: SshSession, { machine, desired }: Target) {
  const reason = await session.call("pingServers", { configDir: desired.configDir });
  return reason === "" ? undefined : `${machine.node} can't reach a server: ${reason}`;
}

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
    if (session !== undefined) {
      const verify = () => waitFor(push.context, undefined, () => ping(session, target));
      await changeMachine(push, session, target, {
        pushId,
        // Clients of the previous version work with the new servers.
        mayRestoreExecutable: true,
        // A client that was cut off before is reported at the end, and holds up no other.
        ...(target.isConnected && { verify }),
      });
    }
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
  const own = await withoutShellSettings(context, root);
  const allowsEmpty = context.flags.bool("new-cluster");
  try {
    await createDatacenters(own, { ...directory, datacenters }, { restore, allowsEmpty });
    return [];
  } catch (error) {
    if (!(error instanceof Failure) || plans.some(({ isNew }) => isNew)) throw error;
    if ((await plans[0]?.group.observe())?.hasLeader !== true) throw error;
    return [{ name: primary, text: error.message }];
  }
}

/**
 * Hides the variables that name an agent, which may belong to another cluster than the machines.
 * The shell's token stands in if the directory has none.
 */
async function withoutShellSettings(context: CommandContext, root: string) {
  const { platform } = context;
  const hasToken = (await readOperatorVariable(platform.disk, root, "CONSUL_HTTP_TOKEN")) !== "";
  const isHidden = (name: string): boolean =>
    name.startsWith("CONSUL_") && (hasToken || name !== "CONSUL_HTTP_TOKEN");
  const env = (name: string) => (isHidden(name) ? undefined : platform.host.env(name));
  return { ...context, platform: { ...platform, host: { ...platform.host, env } } };
}
