/**
 * Decides when a request to another datacenter may start. Browsers open at most six HTTP/1.1
 * connections to an agent, and a request to a datacenter that has just failed occupies one until it
 * times out. Without this queue, a few failed datacenters would stop the whole UI, and make the
 * others look unreachable.
 */

/** Leaves one connection besides the two blocking queries of a tab. */
const RUNNING_MAX = 3;

export interface RemoteRequest<T> {
  readonly datacenter: string;
  /** Whether the request starts before those that only add details. */
  readonly isUrgent: boolean;
  /** Resolves with undefined if the datacenter has not responded in time. */
  readonly send: () => Promise<T | undefined>;
}

type Waiting = Omit<RemoteRequest<unknown>, "send"> & { readonly start: () => void };

export class RemoteQueue {
  #waiting: readonly Waiting[] = [];
  /** The datacenters with a running request. Each has at most one. */
  readonly #busy = new Set<string>();
  /** The datacenters whose last request has timed out. Together, they get one connection. */
  readonly #silent = new Set<string>();

  /** Sends a request when its turn has come, and returns its result. */
  async run<T>({ datacenter, isUrgent, send }: RemoteRequest<T>): Promise<T | undefined> {
    await new Promise<void>((start) => {
      this.#waiting = [...this.#waiting, { datacenter, isUrgent, start }];
      this.#startWaiting();
    });
    try {
      const result = await send();
      if (result === undefined) this.#silent.add(datacenter);
      else this.#silent.delete(datacenter);
      return result;
    } finally {
      this.#busy.delete(datacenter);
      this.#startWaiting();
    }
  }

  #startWaiting(): void {
    while (this.#busy.size < RUNNING_MAX) {
      const isSilentBusy = [...this.#busy].some((name) => this.#silent.has(name));
      const ready = this.#waiting.filter(
        ({ datacenter }) =>
          !this.#busy.has(datacenter) && !(isSilentBusy && this.#silent.has(datacenter)),
      );
      const next = ready.find(({ isUrgent }) => isUrgent) ?? ready[0];
      if (next === undefined) return;
      this.#waiting = this.#waiting.filter((one) => one !== next);
      this.#busy.add(next.datacenter);
      next.start();
    }
  }
}
