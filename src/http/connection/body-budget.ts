/**
 * Limits the memory for request bodies that are not complete yet, over all connections. If they exceed it, the bodies that have
 * waited longest for more bytes are rejected. A client that sends half a body therefore does not block the uploads of others.
 */
import type { Scheduler } from "../../platform/index.ts";

const BODIES_MAX_BYTES = 64 * 1024 * 1024;

export interface BufferedBody {
  sizeBytes: number;
  /** Called once, after the body was removed from the budget. */
  readonly reject: () => void;
}

export class BodyBudget {
  /** The body that has waited longest for more bytes is the first. */
  readonly #bodies = new Set<BufferedBody>();
  #totalBytes = 0;
  readonly #scheduler: Scheduler;

  constructor(scheduler: Scheduler) {
    this.#scheduler = scheduler;
  }

  /** Adds bytes that `body` has received. Never rejects `body` itself: its size has a limit of its own. */
  add(body: BufferedBody, sizeBytes: number): void {
    this.#bodies.delete(body);
    this.#bodies.add(body);
    body.sizeBytes += sizeBytes;
    this.#totalBytes += sizeBytes;
    for (const other of this.#bodies) {
      if (this.#totalBytes <= BODIES_MAX_BYTES || other === body) return;
      this.remove(other);
      other.reject();
    }
  }

  /** Calls `use` at once, or later if many bodies are complete together. Until then, the body still counts. */
  whenUsable(use: () => void): void {
    if (this.#scheduler.mayStart("normal")) use();
    else this.#scheduler.add({ kind: "bodies", run: use });
  }

  /** Call this when a body is complete, rejected or aborted. */
  remove(body: BufferedBody): void {
    if (this.#bodies.delete(body)) this.#totalBytes -= body.sizeBytes;
  }
}
