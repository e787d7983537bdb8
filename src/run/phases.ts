/** The phases of an instance and of its registration, and the legal steps between them. */
import { strict as assert } from "node:assert";

/**
 * The phases of an instance. It is in lookups only while it is `running` or `left-to-probes`.
 *
 *                    ┌─────► left-to-probes
 *                    │             │
 *                    │             ▼
 *     waiting ──► running ◄──► restarting
 *        └───────────┼─────────────┘
 *                    ├──► stopping ──► interrupted
 *                    │     │    │
 *                    │     ▼    └────────┐
 *                    ├──► deregistered   │
 *                    │     ▼             │
 *                    └──► crashed ◄──────┘
 */
export const INSTANCE_STEPS = {
  /** No app has started yet. */
  waiting: ["running", "stopping", "deregistered"],
  /** The app's health decides. If the app has ended, the rollout decides what follows. */
  running: ["restarting", "left-to-probes", "stopping", "deregistered", "crashed"],
  /** The app drains and stops, to start with other settings. */
  restarting: ["running", "stopping", "deregistered"],
  /** The process check passes without an app, because the next wrapper may be unable to set it. */
  "left-to-probes": ["restarting"],
  /** The app drains and stops during a trial, and may yet turn out to have crashed. */
  stopping: ["deregistered", "crashed", "interrupted"],
  /** The app may still be draining. */
  deregistered: ["crashed"],
  crashed: [],
  /** The app was stopped while it was failing with new settings, which its peers must not take. */
  interrupted: [],
} as const;

/**
 * The phases of a registration. The wrapper writes to its agent only while it has the ID.
 *
 *     new ──► holding ◄──► displaced
 */
export const REGISTRATION_STEPS = {
  /** The agent hasn't answered yet, or another instance has the ID. */
  new: ["holding"],
  /** The ID was free, or an earlier wrapper has left it. */
  holding: ["displaced"],
  /** The agent has lost the instance, and another one has taken the ID. */
  displaced: ["holding"],
} as const;

export class Phases<Name extends string> {
  readonly #steps: Readonly<Record<Name, readonly Name[]>>;
  #current: Name;

  constructor(steps: Readonly<Record<Name, readonly NoInfer<Name>[]>>, first: NoInfer<Name>) {
    this.#steps = steps;
    this.#current = first;
  }

  get current(): Name {
    return this.#current;
  }

  is(...names: readonly Name[]): boolean {
    return names.includes(this.#current);
  }

  enter(next: Name): void {
    const isLegal = this.is(next) || this.#steps[this.#current].includes(next);
    assert(isLegal, `the phase ${next} can't follow ${this.#current}`);
    this.#current = next;
  }
}
