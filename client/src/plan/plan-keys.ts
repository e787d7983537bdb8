/** The plans that write keys without the history: copy, move, write, and their reversal. */
import { PlanError } from "../errors.ts";
import type { Transport } from "../transport.ts";
import { requireNoHiddenExpiry } from "./hidden-expiry.ts";
import {
  isPending,
  leaveOut,
  type KeyContent,
  type Plan,
  type PlanOptions,
  type PlanStep,
  type Write,
} from "./plan.ts";
import { readKeys, readTree, requireWritable } from "./read-keys.ts";
import {
  describeExpired,
  hasExpired,
  hasInvalidBytes,
  keyStep,
  moveSteps,
  planOf,
} from "./write-keys.ts";

/** The options of a plan that writes keys. */
export interface WriteKeysOptions extends PlanOptions {
  /** Replaces keys that exist with other content. */
  readonly force?: boolean;
}
/** The options of a copy or a move. */
export interface CopyOptions extends WriteKeysOptions {
  /** Treats the source and the target as prefixes. */
  readonly recurse?: boolean;
}

export async function planTransfer(
  transport: Transport,
  { source, target, isMove }: Readonly<{ source: string; target: string; isMove: boolean }>,
  { recurse = false, force = false, ...call }: CopyOptions,
): Promise<Plan> {
  if (source === target) throw new PlanError("invalid", "the source and the target are the same");
  if (recurse && (target.startsWith(source) || source.startsWith(target))) {
    const text = "one of the prefixes contains the other. Go through a temporary prefix first";
    throw new PlanError("invalid", text);
  }

  const originals = recurse
    ? await readTree(transport, source, call)
    : [...(await readKeys(transport, [source], call)).values()];
  if (originals.length === 0) throw new PlanError("missing", `no key exists at: ${source}`);
  for (const { Key, Session } of originals) {
    if (hasInvalidBytes(Key)) throw new PlanError("invalid", `${Key} is not valid UTF-8`);
    if (isMove && Session) throw new PlanError("locked", `${Key} is locked by session ${Session}`);
  }

  const targetOf = ({ Key }: KeyContent): string => target + Key.slice(source.length);
  const stored = await readKeys(transport, originals.map(targetOf), call);
  const steps = originals.flatMap((original) => {
    const step = keyStep(targetOf(original), stored.get(targetOf(original)), original);
    return isMove ? moveSteps(step, original) : isPending(step) ? [step] : [];
  });

  const [taken, ...others] = force ? [] : steps.filter(isReplacing);
  if (taken !== undefined) {
    const more = others.length > 0 ? `, and so do ${others.length} more` : "";
    throw new PlanError("exists", `${taken.name} already exists${more}`);
  }
  const names = originals.map(({ Key }) => Key);
  await requireNoHiddenExpiry(transport, names, call);
  return await checkedPlanOf(transport, steps, call);
}

export async function planWrite(
  transport: Transport,
  keys: readonly KeyContent[],
  { force = false, ...call }: WriteKeysOptions,
): Promise<Plan> {
  const valid = keys.filter(({ Key }) => !hasInvalidBytes(Key));
  const wanted = valid.filter((key) => !hasExpired(transport, key));
  const names = wanted.map(({ Key }) => Key);
  const stored = await readKeys(transport, names, call);
  const pending = wanted.map((key) => keyStep(key.Key, stored.get(key.Key), key)).filter(isPending);

  const isKept = (step: Write): boolean => !force && isReplacing(step);
  const leftOut = [
    ...keys
      .filter(({ Key }) => hasInvalidBytes(Key))
      .map(({ Key: name }) => leaveOut({ kind: "key", name }, "unsupported", "is not valid UTF-8")),
    ...pending.filter(isKept).map((step) => leaveOut(step, "exists", "exists with other content")),
  ];
  const steps = pending.filter((step) => !isKept(step));
  const plan = await checkedPlanOf(transport, steps, call);
  const warnings = [...plan.warnings, ...describeExpired(valid.length - wanted.length)];
  return { ...plan, leftOut, warnings, continues: true };
}

/** The key before and after a write. Undefined stands for no key. */
export interface KeyChange {
  /** The content that the key had. */
  readonly before: KeyContent | undefined;
  /** The content that the write gave it. */
  readonly after: KeyContent | undefined;
}

export async function planRevert(
  transport: Transport,
  changes: readonly (PlanStep | KeyChange)[],
  call: PlanOptions,
): Promise<Plan> {
  const made = changes.map(toChange).toReversed();
  const names = made.map(({ name }) => name);
  const stored = await readKeys(transport, names, call);

  const unlessExpired = (key: KeyContent | undefined) =>
    key && hasExpired(transport, key) ? undefined : key;
  const pending = made
    .map(({ name, before, after, movedKey }) => ({
      step: { ...keyStep(name, stored.get(name), unlessExpired(before)), movedKey },
      isChanged: isPending(keyStep(name, stored.get(name), unlessExpired(after))),
    }))
    .filter(({ step }) => isPending(step));

  // If the original of a moved key cannot be restored, the new key is the only one with its value.
  const unitOf = ({ movedKey, name }: Write): string => movedKey ?? name;
  const blocked = new Set(pending.filter((one) => one.isChanged).map(({ step }) => unitOf(step)));
  const all = pending.map(({ step }) => step);
  const leftOut = all
    .filter((step) => blocked.has(unitOf(step)))
    .map((step) => leaveOut(step, "changed", "is kept because of a later change"));
  const steps = all.filter((step) => !blocked.has(unitOf(step)));
  return { ...planOf(steps, call), leftOut, continues: true };
}

function toChange(change: PlanStep | KeyChange): KeyChange & Pick<PlanStep, "name" | "movedKey"> {
  if (!("kind" in change)) return { ...change, name: (change.before ?? change.after)?.Key ?? "" };

  const { kind, name: Key, current, restored, movedKey } = change;
  if (kind !== "key") throw new PlanError("invalid", `${kind} ${Key} is not a key`);
  const [before, after] = [
    { exactFlags: change.currentFlags, ExpiresAt: change.currentExpiresAt },
    { exactFlags: change.restoredFlags, ExpiresAt: change.restoredExpiresAt },
  ];
  return {
    name: Key,
    movedKey,
    before: current && { Key, Value: current, ...before },
    after: restored && { Key, Value: restored, ...after },
  };
}

const isReplacing = (step: Write): boolean =>
  step.current !== undefined && step.restored !== undefined && isPending(step);

async function checkedPlanOf(
  transport: Transport,
  steps: readonly Write[],
  call: PlanOptions,
): Promise<Plan> {
  const plan = planOf(steps, call);
  await requireWritable(transport, plan.isAtomic ? [] : steps.map(({ name }) => name), call);
  return plan;
}
