/** Exceptions in `apply` of one server, as from a failed allocation. They outlast its restarts. */

/**
 * How often a fault occurs. With `always`, it recurs whenever the server applies the index that has
 * failed.
 */
export type Repetition = "once" | "always";

export interface ApplyFault extends Disposable {
  /** Whether the fault can still throw an exception. */
  readonly isActive: boolean;
}

export class ApplyFaults<Command> {
  readonly #faults = new Set<(index: number, command: Command) => boolean>();

  /** Fails the next command that `selects` accepts, unless it is disposed before. */
  add(how: Repetition, selects: (command: Command) => boolean = () => true): ApplyFault {
    const faults = this.#faults;
    let failedIndex: number | undefined;
    const fails = (index: number, command: Command): boolean => {
      if (failedIndex === undefined && selects(command)) failedIndex = index;
      if (index !== failedIndex) return false;
      if (how === "once") faults.delete(fails);
      return true;
    };
    faults.add(fails);
    return {
      get isActive() {
        return faults.has(fails);
      },
      [Symbol.dispose]: () => faults.delete(fails),
    };
  }

  /**
   * Injects the faults before a command is applied.
   *
   * @throws {RangeError} if a fault hits this command
   */
  check(index: number, command: Command): void {
    for (const fails of this.#faults) {
      if (fails(index, command)) throw new RangeError("Array buffer allocation failed");
    }
  }
}
