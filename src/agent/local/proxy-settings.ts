/**
 * Adds the settings of config entries to the registrations of proxies
 * (`enable_central_service_config`), and watches the entries. Proxies, the API and the catalog see
 * only the result.
 */
import { mergeServiceConfig, serviceConfigRequest } from "../../mesh/proxy-config/index.ts";
import { messageOf, RollcallError } from "../../errors/index.ts";
import { memoryUpTo, type Account, type MemoryBudget } from "../../limits/index.ts";
import { type ServiceConfig } from "../../model/index.ts";
import { clientOfToken, followQuery, pause, runInBatches } from "../../platform/index.ts";
import { DEFAULT_QUERY, isOutage, type Delegate, type Methods } from "../../rpc/index.ts";
import type { ServiceEntry } from "./local-state.ts";
import { tokenOf, type RegistrationContext } from "./registration-context.ts";

type Request = Methods["ConfigEntry.ResolveServiceConfig"]["args"];

const RETRY_MS = 5000;
/**
 * The size up to which a proxy's settings need no memory account, so that the proxies of one
 * service with large settings cannot stop the updates of ordinary ones.
 */
const SMALL_SETTINGS_BYTES = 64 * 1024;

export interface ProxySettingsOptions extends RegistrationContext {
  readonly delegate: Delegate;
  readonly memory: MemoryBudget;
  /** Called when a change of config entries changed a registration. */
  readonly onChange: () => void;
}

export class ProxySettings implements Disposable {
  readonly #options: ProxySettingsOptions;
  readonly #stopped = new AbortController();
  /** The requests that are watched, as JSON, by service ID. */
  readonly #watched = new Map<string, string>();
  /**
   * The memory accounts of the proxies with large settings, by service ID. Each proxy needs its
   * own, because it has its own copy of the same config entries.
   */
  readonly #accounts = new Map<string, Account>();

  constructor(options: ProxySettingsOptions) {
    this.#options = options;
  }

  /**
   * Reads the settings of all proxies that were registered since the last call.
   *
   * @throws an outage; the next call tries again
   */
  async update(): Promise<void> {
    const { state, config, platform } = this.#options;
    const { unconfiguredProxies } = state;
    if (config().enableCentralServiceConfig) {
      await runInBatches(platform.scheduler, [...unconfiguredProxies], (id) => this.#configure(id));
    } else for (const id of unconfiguredProxies) state.markConfigured(id);
  }

  [Symbol.dispose](): void {
    this.#stopped.abort();
    for (const id of this.#accounts.keys()) this.#release(id);
  }

  async #configure(id: string): Promise<void> {
    const { state } = this.#options;
    const entry = state.services.get(id);
    if (entry === undefined) return;
    const request = this.#requestOf(entry);
    const key = JSON.stringify(request);
    let firstIndex: number | undefined;
    if (this.#watched.get(id) !== key) {
      try {
        firstIndex = (await this.#refresh(id, request, this.#stopped.signal)).index;
      } catch (error) {
        const isLimited = error instanceof RollcallError && error.code === "request/rate-limited";
        if (isLimited || isOutage(error)) throw error;
        this.#logRefusal(id, error);
      }
      void this.#watch(id, request, firstIndex);
    }
    if (state.services.get(id)?.registered === entry.registered) state.markConfigured(id);
  }

  #logRefusal(service: string, error: unknown): void {
    this.#options.logger.warn("Cannot read proxy settings from config entries", {
      service,
      error: messageOf(error),
    });
  }

  #requestOf(entry: ServiceEntry): Request {
    return {
      ...DEFAULT_QUERY,
      Token: tokenOf(this.#options, entry),
      ...serviceConfigRequest(entry.registered),
    };
  }

  /**
   * Reads and applies the settings. Does not return them, because a waiting caller would keep
   * refused ones in memory.
   */
  async #refresh(
    id: string,
    request: Request,
    signal: AbortSignal,
  ): Promise<{ readonly index: number; readonly isChanged: boolean }> {
    const { delegate } = this.#options;
    const answer = await delegate.call("ConfigEntry.ResolveServiceConfig", request, { signal });
    return {
      index: answer.meta.Index,
      isChanged: !signal.aborted && this.#apply(id, answer.value),
    };
  }

  /**
   * Merges new settings into the registration of a proxy. Throws if they do not fit into memory, so
   * that the proxy keeps its last ones.
   */
  #apply(id: string, settings: ServiceConfig): boolean {
    const { state, memory } = this.#options;
    const sizeBytes = memoryUpTo(settings, memory.poolBytes("mesh"));
    if (sizeBytes <= SMALL_SETTINGS_BYTES || !state.services.has(id)) this.#release(id);
    else {
      const account = this.#accounts.get(id) ?? memory.open("mesh", id);
      this.#accounts.set(id, account);
      if (!account.resize(sizeBytes)) throw account.exceeded();
    }
    return state.configureProxy(id, (proxy) => mergeServiceConfig(proxy, settings));
  }

  #release(id: string): void {
    this.#accounts.get(id)?.[Symbol.dispose]();
    this.#accounts.delete(id);
  }

  /**
   * Runs until the proxy is deregistered, or registered with another request.
   *
   * @param firstIndex undefined: the servers have refused the first request
   */
  async #watch(id: string, request: Request, firstIndex: number | undefined): Promise<void> {
    const { state, platform, onChange } = this.#options;
    const key = JSON.stringify(request);
    this.#watched.set(id, key);
    const replaced = new AbortController();
    using _subscription = state.onChange(id, () => {
      const entry = state.services.get(id);
      if (entry !== undefined && JSON.stringify(this.#requestOf(entry)) === key) return;
      if ((entry?.service.Kind ?? "") === "") this.#release(id);
      replaced.abort();
      if (this.#watched.get(id) === key) this.#watched.delete(id);
    });
    const signal = AbortSignal.any([this.#stopped.signal, replaced.signal]);
    if (firstIndex === undefined) await pause(platform.clock, RETRY_MS, signal);
    let isRefused = firstIndex === undefined;
    await followQuery(platform.clock, signal, {
      firstIndex: firstIndex ?? 0,
      waitsAfterError: true,
      retryMs: () => RETRY_MS,
      read: async (MinQueryIndex) => {
        // The queries of hundreds of proxies can be due together, so let other work run between
        // them.
        await platform.scheduler.yield("normal", clientOfToken(request.Token), signal);
        const { index, isChanged } = await this.#refresh(id, { ...request, MinQueryIndex }, signal);
        if (isChanged) onChange();
        isRefused = false;
        return index;
      },
      onError: (error) => {
        if (isRefused || isOutage(error)) return;
        this.#logRefusal(id, error);
        isRefused = true;
      },
    });
  }
}
