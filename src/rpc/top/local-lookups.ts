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
  /** Callers add only the names of services that exist, which bounds this set. */
  readonly #services = new Set<string>();
  #isListed = false;

  get isEmpty(): boolean {
    return this.#services.size === 0 && !this.#isListed;
  }

  start(): void {}

  end({ subjects, isVisit }: UsingCall, isDenied = false): void {
    if (isVisit || isDenied) return;
    for (const subject of subjects) {
      if (subject.startsWith(SERVICE)) this.add(subject.slice(SERVICE.length));
      else if (subject.startsWith(LISTING)) this.#isListed = true;
    }
  }

  add(service: string): void {
    this.#services.add(service);
  }

  /** Passes the pending lookups to `send`. If that fails, they stay for the next report. */
  async report<T>(send: (report: LookupReport) => Promise<T>): Promise<T> {
    const services: string[] = [];
    let charCount = 0;
    for (const service of this.#services) {
      services.push(service);
      this.#services.delete(service);
      charCount += service.length;
      if (charCount > REPORT_MAX_CHARS) break;
    }
    const isListed = this.#isListed;
    this.#isListed = false;

    try {
      return await send({ services, isListed });
    } catch (error) {
      for (const service of services) this.add(service);
      this.#isListed ||= isListed;
      throw error;
    }
  }
}
