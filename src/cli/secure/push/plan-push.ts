/** Reads everything, and decides what a push does and whether it may. Nothing changes. */
import { basename, dirname } from "node:path";
import { parseBackupName } from "../../../server/backup/index.ts";
import { readBackup, type VerifiedBackup } from "../../backup/restore.ts";
import { Failure } from "../../base/command.ts";
import { validateNew, type RemovedName } from "../directory/index.ts";
import type { MachineFacts } from "../machine/requests.ts";
import { formatParagraphs, formatTargets } from "./format-plan.ts";
import { nextToRestart } from "./quorum.ts";
import {
  hasChanges,
  readMachines,
  type Problem,
  type Push,
  type Reading,
  type Selection,
  type Target,
} from "./read-machines.ts";
import { GUARD_TIMEOUT_MS, readRemains, type Remains } from "./removed-machines.ts";
import type { ServerGroup } from "./server-group.ts";
import { mapConcurrently } from "./ssh-sessions.ts";

export interface Removal {
  readonly former: RemovedName;
  readonly remains: Remains;
}

export interface DatacenterPlan {
  readonly group: ServerGroup;
  readonly servers: readonly Target[];
  /** The facts of its other servers, as far as they are reachable. */
  readonly unselected: readonly MachineFacts[];
  readonly clients: readonly Target[];
  readonly removals: readonly Removal[];
  /** Whether the push creates its cluster, from `backup` if that is set. */
  readonly isNew: boolean;
  readonly backup: VerifiedBackup | undefined;
}

export interface PushPlan extends Reading {
  /** The primary datacenter, and then the others that have a selected machine. */
  readonly datacenters: readonly DatacenterPlan[];
  /** Whether all clients will have their own keys, so that their shared key can be revoked. */
  readonly revokesSharedKeys: boolean;
}

/**
 * Returns the backup that `-restore` selects, after verifying all of it.
 *
 * @throws {Failure}
 */
export async function readRestore({ context, directory }: Push) {
  const location = context.flags.text("restore");
  const named = parseBackupName(basename(location));
  const given = context.flags.text("datacenter");
  const datacenter = given || (named?.datacenter ?? directory.primary);
  if (!directory.datacenters.includes(datacenter)) {
    throw new Failure(`${directory.root} has no datacenter ${datacenter}. Pass -datacenter.`);
  }
  const backup = await readBackup(context, {
    from: named === undefined ? location : dirname(location),
    name: named?.text,
    datacenter,
    keyFile: context.flags.text("key-file"),
    secureDir: directory.root,
  });
  return { datacenter, backup };
}
export type Restore = Awaited<ReturnType<typeof readRestore>>;

export async function planPush(
  push: Push,
  groups: readonly ServerGroup[],
  { machines, removed }: Selection,
  restore: Restore | undefined,
): Promise<PushPlan> {
  const { directory } = push;
  const reading = await readMachines(push, machines);
  const plan = { ...reading, datacenters: [], revokesSharedKeys: false };
  if (reading.refusals.length > 0) return plan;

  const removals = await mapConcurrently(removed, async (former): Promise<Removal> => {
    // The new files of a name that has returned to its machine replace the old secrets.
    const isReplaced = reading.targets.some(
      ({ machine, state }) => machine.name === former.name && former.keys.includes(state.keyId),
    );
    return { former, remains: isReplaced ? { kind: "gone" } : await readRemains(push, former) };
  });
  const involved = [...machines, ...removed, ...(restore ? [restore] : [])].map(
    ({ datacenter }) => datacenter,
  );
  // The machines of a removed datacenter are left to the primary one.
  const homeOf = ({ datacenter }: RemovedName): string =>
    directory.datacenters.includes(datacenter) ? datacenter : directory.primary;
  const candidates = groups
    .filter(({ datacenter }) => datacenter === directory.primary || involved.includes(datacenter))
    .map((group): DatacenterPlan => {
      const own = reading.targets.filter(({ machine }) => machine.datacenter === group.datacenter);
      const backup = restore?.datacenter === group.datacenter ? restore.backup : undefined;
      const isCreated = directory.record.created.includes(group.datacenter);
      return {
        group,
        servers: own.filter(({ machine }) => machine.role === "server"),
        unselected: group.servers
          .filter((server) => !machines.includes(server))
          .flatMap(({ name }) => reading.serverFacts.get(name) ?? []),
        clients: own.filter(({ machine }) => machine.role === "client"),
        removals: removals.filter(({ former }) => homeOf(former) === group.datacenter),
        isNew: backup !== undefined || (!isCreated && group.servers.length > 0),
        backup,
      };
    });

  const refusals: Problem[] = [];
  const skipped = [...reading.skipped];
  const datacenters: DatacenterPlan[] = [];
  for (const datacenter of candidates) {
    const name = datacenter.group.datacenter;
    const lack = await validateCluster(push, datacenter);
    // A secondary datacenter without a cluster must not keep a revocation from the others.
    if (lack !== undefined && name !== directory.primary && datacenter.backup === undefined) {
      skipped.push({ name, text: lack });
      continue;
    }
    datacenters.push(datacenter);
    const text = lack ?? (await validateFirstStop(datacenter));
    if (text !== undefined) refusals.push({ name, text });
  }

  const targets = datacenters.flatMap(({ servers, clients }) => [...servers, ...clients]);
  const revokesSharedKeys =
    directory.record.sharedKeys.length > 0 &&
    targets.length === directory.machines.length &&
    (await knowsAllAgents(push, groups));
  return { ...plan, targets, skipped, refusals, datacenters, revokesSharedKeys };
}

/** Returns whether the directory has every live agent, and warns about any other. */
export async function knowsAllAgents({ context, directory }: Push, groups: readonly ServerGroup[]) {
  const text = `The key that the clients shared stays valid, because ${directory.root} lacks these agents. If none of them uses that key, run rollcall secure upgrade -revoke-shared-key.`;
  const strangers: Problem[] = [];
  for (const group of groups) {
    const all = [...directory.machines, ...directory.record.removed];
    const own = all.filter(({ datacenter }) => datacenter === group.datacenter);
    const known = new Set(own.map(({ node }) => node));
    for (const [name, isAlive] of await group.readMembers()) {
      if (isAlive && !known.has(name)) strangers.push({ name, text });
    }
  }
  if (strangers.length > 0) context.stderr(`Warning for ${formatParagraphs(strangers)}`);
  return strangers.length === 0;
}

/** Returns why the datacenter would have no cluster in the end, or not the wanted one. */
async function validateCluster({ context, directory }: Push, plan: DatacenterPlan) {
  const { group, servers, clients, isNew, backup } = plan;
  if (group.servers.length === 0) {
    const isNeeded = group.datacenter === directory.primary || isNew || clients.length > 0;
    return isNeeded ? "It has no servers. Run rollcall secure add-server." : undefined;
  }

  const { answering, voterCount } = await group.observe();
  if (backup !== undefined && voterCount > 0 && !(await group.isRestored())) {
    return "Its servers still have their data, and -restore only creates a new cluster. See docs/runbooks/restore.md.";
  }
  if (voterCount > 0) return undefined;

  const targetOf = (node: string) => servers.find(({ machine }) => machine.node === node);
  const nodes = group.servers.map(({ node }) => node);
  if (isNew) {
    if (backup === undefined && !context.flags.bool("new-cluster")) {
      const doubt = await validateNew(context.platform, directory, group.datacenter);
      if (doubt !== undefined) return doubt;
    }
    const missing = nodes.filter((node) => !answering.includes(node) && !targetOf(node));
    if (missing.length === 0) return undefined;
    return `Creating its cluster needs all of its servers, but this push doesn't reach ${missing.join(", ")}.`;
  }
  if (!nodes.every((node) => answering.includes(node) || targetOf(node)?.state.keyId === "")) {
    return undefined;
  }
  return "Its cluster was created before, but none of its servers has the data. Restore a backup with -restore=LOCATION (docs/runbooks/restore.md#after-losing-all-servers).";
}

/** Returns why no server could be stopped, unless an earlier step of the push may change that. */
async function validateFirstStop(plan: DatacenterPlan): Promise<string | undefined> {
  const { group, servers, isNew } = plan;
  const restarts = servers.filter((target) => target.plan.action === "restart");
  const mayRecover = servers.some(({ plan: { action } }) => ["start", "reload"].includes(action));
  if (isNew || mayRecover || restarts.length === 0) return undefined;

  const machines = restarts.map(({ machine }) => machine);
  const { node = "" } = nextToRestart(await group.observe(), machines) ?? {};
  const stop = { node, kind: "restart", running: runningOf(servers) } as const;
  const problem = await group.waitUntilSafe(stop, GUARD_TIMEOUT_MS);
  return problem && describeUnsafeStop(node, problem);
}

export const runningOf = (servers: readonly Target[]): readonly string[] =>
  servers.filter(({ state }) => state.isRunning).map(({ machine }) => machine.node);

export const describeUnsafeStop = (node: string, problem: string): string =>
  `Stopping ${node} isn't safe: ${problem}. See docs/reference/push.md#the-quorum.`;

/** Returns whether an agent moves to another executable, also to one that is installed already. */
export const changesVersion = ({ facts: { installed }, state, plan }: Target): boolean =>
  installed !== undefined &&
  (plan.changesExecutable || (state.isRunning && state.runningSha256 !== installed.sha256));

export const isUpgrade = ({ servers, isNew }: DatacenterPlan): boolean =>
  !isNew && servers.some(changesVersion);

const isToRetire = ({ remains }: Removal): boolean =>
  remains.kind === "running" || remains.kind === "stopped";

export const changesAnything = ({ targets, datacenters, revokesSharedKeys }: PushPlan): boolean =>
  targets.some(hasChanges) ||
  revokesSharedKeys ||
  datacenters.some(({ isNew, removals }) => isNew || removals.some(isToRetire));

export function formatPlan({ targets, datacenters, revokesSharedKeys }: PushPlan): string {
  const removals = datacenters
    .flatMap((datacenter) => datacenter.removals.filter(isToRetire))
    .map(({ former }) => ({
      name: `${former.name} (removed)`,
      text: "Stop the agent, and delete its configuration",
    }));
  const clusters = datacenters
    .map((plan) => ({ name: plan.group.datacenter, text: describeCluster(plan).join("\n") }))
    .filter(({ text }) => text !== "");
  const last = revokesSharedKeys
    ? "Finally, revoke the key that the clients shared, and reload all agents.\n"
    : "";
  return formatTargets(targets) + formatParagraphs([...removals, ...clusters]) + last;
}

function describeCluster(plan: DatacenterPlan): readonly string[] {
  const { group, servers, isNew, backup } = plan;
  if (isNew) return [`Create the cluster${backup ? ` from ${backup.name}` : ""}`];
  if (!servers.some((target) => target.plan.action === "restart")) return [];
  return [
    ...(isUpgrade(plan) ? ["Save a backup first"] : []),
    group.isSmall
      ? "Warning: with fewer than three servers, the cluster is unavailable during each restart"
      : "Restart one server at a time, with the leader last",
  ];
}
