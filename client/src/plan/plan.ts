/** The plans of undo, restore, copy and move, and their results. */
import type { CallOptions } from "../request.ts";
import type { Transport } from "../transport.ts";

/** The options of the requests that make and apply a plan. */
export interface PlanOptions extends Omit<CallOptions, "consistency"> {
  /** The datacenter of the records. Default: that of the client. */
  readonly dc?: string;
}

/** Everything that a copy of a key has too. A `KvEntry` has these fields. */
export interface KeyContent {
  /** The whole name of the key. */
  readonly Key: string;
  /** The bytes of the value. */
  readonly Value: Uint8Array;
  /** The number that is stored with the key. */
  readonly exactFlags: bigint;
  /** The time at which the key expires, in milliseconds since 1970. Default: never. */
  readonly ExpiresAt?: number | undefined;
}

/** The change that a plan makes to one record. */
export interface PlanStep {
  /** The kind of the record. */
  readonly kind: "key" | "config-entry" | "intention" | "acl" | "query";
  /**
   * The key, `KIND/NAME` of a config entry or an ACL object, the destination of the intentions, or
   * the name of a prepared query.
   */
  readonly name: string;
  /** The ID of an ACL object or a prepared query, or "" for other records. */
  readonly id: string;
  /**
   * The content that the record has now, or undefined if it does not exist. Records other than keys
   * are given as text for display.
   */
  readonly current: Uint8Array | undefined;
  /** The content that the record will have, or undefined if the step deletes it. */
  readonly restored: Uint8Array | undefined;
  /** The flags that a key has now. */
  readonly currentFlags: bigint;
  /** The flags that a key will have. */
  readonly restoredFlags: bigint;
  /** The expiry time that a key has now, in milliseconds since 1970. */
  readonly currentExpiresAt?: number | undefined;
  /** The expiry time that a key will have, in milliseconds since 1970. */
  readonly restoredExpiresAt?: number | undefined;
  /** The name of the original key, in both steps that move it: the write, and then the deletion. */
  readonly movedKey?: string | undefined;
}

/** A part of a job that is not done, or whose result needs a check. */
export interface LeftOut {
  /** The kind of the record. */
  readonly kind: PlanStep["kind"];
  /** The name of the record, or the prefix of keys whose names the history does not give. */
  readonly name: string;
  /**
   * The cause. `changed`: the record is locked or has a later change. `exists`: the key has other
   * content, and `force` is not set. `not-recorded`: only a backup can have the content.
   * `permission`: the token may not read the content. `unsupported`: the API cannot write it.
   * `not-written`: the plan has stopped before this step. `unknown`: the write has had no response.
   * `unconfirmed`: an undo has restored the record, but another client has deleted it meanwhile, or
   * may have. A new plan doesn't show that, so check the history.
   */
  readonly reason:
    | "changed"
    | "exists"
    | "not-recorded"
    | "permission"
    | "unsupported"
    | "not-written"
    | "unknown"
    | "unconfirmed";
  /** A sentence without its period, such as `key app/color was changed later`. */
  readonly message: string;
}

/** The changes that do a job. Making a plan writes nothing: {@link Planner.apply} does. */
export interface Plan {
  /** One step for each record to change. It is empty if there is nothing to write. */
  readonly steps: readonly PlanStep[];
  /** The parts of the job that the steps cannot do. */
  readonly leftOut: readonly LeftOut[];
  /** Names of the records that `skipChanged` has taken out of the job. */
  readonly skipped: readonly string[];
  /** Whether one write makes all steps. */
  readonly isAtomic: boolean;
  /** Sentences that a person should read before the plan is applied. */
  readonly warnings: readonly string[];
  /** The steps, grouped into the writes that make them. Only `apply` needs this field. */
  readonly writes: readonly (readonly Write[])[];
  /** The options with which `apply` makes its calls. */
  readonly call: PlanOptions;
  /** Whether `apply` continues with the other steps if a record has changed. */
  readonly continues: boolean;
}

/** The change that an undo makes to one record. */
export type UndoStep = PlanStep;

/** The changes that revert one request. */
export interface UndoPlan extends Plan {
  /** One step for each record to change. It is empty if all records have their previous values. */
  readonly steps: readonly UndoStep[];
  /** The Raft index of the request to revert. */
  readonly index: number;
  /** The indexes of all requests to revert, in ascending order. The last one is `index`. */
  readonly requests: readonly number[];
  /** Whether the plan was made although the history may lack changes. */
  readonly ignoreGaps: boolean;
}

/** What {@link Planner.apply} has done, and what it has left out. */
export interface PlanResult {
  /**
   * `done`: the whole job is done. `partly-done`: only some of it is, or a step is `unconfirmed`.
   * `refused`: nothing was written. `unknown`: a write has had no response, and may still take
   * effect.
   */
  readonly outcome: "done" | "partly-done" | "refused" | "unknown";
  /** The steps that were made. */
  readonly done: readonly PlanStep[];
  /** The rest of the job. It is empty only if the outcome is `done`. */
  readonly leftOut: readonly LeftOut[];
  /** The error of the request at which the plan has stopped. */
  readonly error: Error | undefined;
}

/** A step with its condition. */
export interface Write extends PlanStep {
  /** Of the current record; 0 if there is none. */
  readonly modifyIndex: number;
  /** The index of the request that the step reverts. */
  readonly request?: number;
  /**
   * Makes the step of a record other than a key.
   *
   * @returns false if the record has another index
   */
  readonly send?: (transport: Transport, call: PlanOptions) => Promise<boolean>;
}

export const READ = { consistency: "consistent" } as const;

/** @param predicate the rest of a sentence that begins with the record */
export const leaveOut = (
  { kind, name }: Pick<PlanStep, "kind" | "name">,
  reason: LeftOut["reason"],
  predicate: string,
): LeftOut => ({ kind, name, reason, message: `${kind} ${name} ${predicate}` });

/** Returns whether a step would give its record other content. */
export const isPending = (step: PlanStep): boolean =>
  step.currentFlags !== step.restoredFlags ||
  step.currentExpiresAt !== step.restoredExpiresAt ||
  !isSame(step.current, step.restored);

export const isSame = (a: Uint8Array | undefined, b: Uint8Array | undefined): boolean =>
  a?.length === b?.length && (a?.every((byte, at) => byte === b?.[at]) ?? true);

export const countOf = (count: number, noun: string): string =>
  `${count} ${noun}${count === 1 ? "" : "s"}`;
