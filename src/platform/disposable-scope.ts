/**
 * A set of resources that are disposed together, like `AsyncDisposableStack`, which Node does not
 * have yet.
 *
 * Disposes in reverse order, and continues after a failure, so that it leaks nothing else. At the
 * end it throws the error, or an AggregateError of several.
 */
export class DisposableScope implements AsyncDisposable {
  #closers: (() => unknown)[] = [];
  #closing: Promise<void> | undefined;

  /** Whether the disposal has begun. */
  get isClosed(): boolean {
    return this.#closing !== undefined;
  }

  /** Takes ownership of a resource and returns it. */
  use<T extends Disposable | AsyncDisposable>(resource: T): T {
    this.defer(() =>
      Symbol.asyncDispose in resource
        ? resource[Symbol.asyncDispose]()
        : resource[Symbol.dispose](),
    );
    return resource;
  }

  /**
   * Registers a function that runs when the scope closes.
   *
   * @throws {Error} if the scope is already closing, since `close` would never be called
   */
  defer(close: () => unknown): void {
    if (this.#closing !== undefined) throw new Error("the scope is closed");
    this.#closers.push(close);
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.#closing ??= this.#closeAll();
    return this.#closing;
  }

  async #closeAll(): Promise<void> {
    const failures: unknown[] = [];
    for (let close = this.#closers.pop(); close !== undefined; close = this.#closers.pop()) {
      try {
        await close();
      } catch (error) {
        failures.push(error);
      }
    }
    if (failures.length === 1) throw failures[0];
    if (failures.length > 1) throw new AggregateError(failures, "several parts failed to close");
  }
}
