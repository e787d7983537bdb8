/**
 * The lookups that a client agent has answered without a server, until its next full sync or its
 * stop reports them for `rollcall usage`.
 */
import { LISTING, type UsageSink, type UsingCall } from "./using-call.ts";

const SERVICE = "service ";
/** The names beyond this number of characters wait for a later sync, so that the query fits. */
const REPORT_MAX_CHARS = 100_000;

export interface LookupReport {
  /** The names of the services that were looked up. */
  readonly services: readonly string[];
  /** Whether a client has listed the services or the checks of the agent. */
  readonly isListed: boolean;
}

export class LocalLookups implements UsageSink {
  /** Called when `unreported` has changed. */
  onChange: () => void = () => {};
  /** Callers add only the names of services that exist, which bounds this set. */
  readonly #services = new Set<string>();
  #isListed = false;

  /** The lookups that no server has confirmed. */
  get unreported(): LookupReport {
    return { services: [...this.#services], isListed: this.#isListed };
  }

  get isEmpty(): boolean {
    return this.#services.size === 0 && !this.#isListed;
  }

  start(): void {}

  end({ subjects, isVisit }: UsingCall, isDenied = false): void {
    if (isVisit || isDenied) return;
    for (const subject of subjects) {
      if (subject.startsWith(SERVICE)) this.add(subject.slice(SERVICE.length));
      else if (subject.startsWith(LISTING) && !this.#isListed) {
        this.#isListed = true;
        this.onChange();
      }
    }
  }

  add(service: string): void {
    if (this.#services.has(service)) return;
    this.#services.add(service);
    this.onChange();
  }

  /** Adds the lookups of an earlier run. */
  restore({ services, isListed }: LookupReport): void {
    for (const service of services) this.#services.add(service);
    this.#isListed ||= isListed;
  }

  /**
   * Passes the pending lookups to `send`. If that fails, they stay for the next report. A lookup
   * that is repeated meanwhile counts as reported, because the servers keep only the minute.
   */
  async report<T>(send: (report: LookupReport) => Promise<T>): Promise<T> {
    const services: string[] = [];
    let charCount = 0;
    for (const service of this.#services) {
      services.push(service);
      charCount += service.length;
      if (charCount > REPORT_MAX_CHARS) break;
    }
    const isListed = this.#isListed;

    const result = await send({ services, isListed });
    for (const service of services) this.#services.delete(service);
    if (isListed) this.#isListed = false;
    if (isListed || services.length > 0) this.onChange();
    return result;
  }
}
