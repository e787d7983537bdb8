/**
 * A clock that real agents share, and that a test moves forward in steps, with libfaketime. The
 * monotonic clock jumps together with the wall clock, so all timers that are due fire at once, as
 * after a pause of the process. Between the steps, time passes as usual.
 */
import { copyFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import { required } from "../../../../scripts/required.ts";
import { createDirectory, findProgram, Program } from "../../harness/index.ts";

export const HOUR_MS = 3_600_000;
export const DAY_MS = 24 * HOUR_MS;

/** The clock of one test, which needs the `libfaketime` tag. */
export class SteppedClock {
  /** The environment that gives a process this clock. */
  readonly env: Readonly<Record<string, string>>;
  readonly #offsetFile: string;
  #offsetMs = 0;

  constructor() {
    const directory = createDirectory();
    // `LD_PRELOAD` cannot name a path with a space, which the checkout may have.
    const library = join(directory, "libfaketime.so");
    copyFileSync(required(findProgram("libfaketime"), "libfaketime"), library);
    this.#offsetFile = join(directory, "offset");
    this.step(0);
    onTestFinished(deleteSharedMemory);

    this.env = {
      LD_PRELOAD: library,
      FAKETIME_TIMESTAMP_FILE: this.#offsetFile,
      // With a cache, the agents would see each step at different moments.
      FAKETIME_NO_CACHE: "1",
      FAKETIME_DONT_FAKE_MONOTONIC: "0",
      // This workaround for glibc can end timed waits too early, and is not needed.
      FAKETIME_FORCE_MONOTONIC_FIX: "0",
    };
  }

  /** The sum of all steps. */
  get offsetMs(): number {
    return this.#offsetMs;
  }

  /** The agents' time, in milliseconds since 1970. */
  get wallMs(): number {
    return Date.now() + this.#offsetMs;
  }

  step(durationMs: number): void {
    this.#offsetMs += durationMs;
    // An agent that read a half-written file would see its clock go back.
    writeFileSync(`${this.#offsetFile}.new`, `+${this.#offsetMs / 1000}\n`);
    renameSync(`${this.#offsetFile}.new`, this.#offsetFile);
  }
}

/** Deletes the shared memory that libfaketime leaves behind for each process. */
function deleteSharedMemory(): void {
  for (const { child } of Program.all) {
    rmSync(`/dev/shm/faketime_shm_${child.pid}`, { force: true });
    rmSync(`/dev/shm/sem.faketime_sem_${child.pid}`, { force: true });
  }
}
