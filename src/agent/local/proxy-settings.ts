/**
 * Adds the settings of config entries to the registrations of proxies (`enable_central_service_config`), and watches the entries.
 * Proxies, the API and the catalog see only the result.
 */
import { mergeServiceConfig, serviceConfigRequest } from "../../connect/proxy-config/index.ts";
import { messageOf } from "../../errors/index.ts";
import type { ServiceConfig } from "../../model/index.ts";
import { pause } from "../../platform/index.ts";
import {
  DEFAULT_QUERY,
  isOutage,
  type Answer,
  type Delegate,
  type Methods,
} from "../../rpc/index.ts";
import type { ServiceEntry } from "./local-state.ts";
import { tokenOf, type RegistrationContext } from "./registration-context.ts";
import { runInBatches } from "./run-in-batches.ts";

type Request = Methods["ConfigEntry.ResolveServiceConfig"]["args"];

const RETRY_MS = 5000;

export interface ProxySettingsOptions extends RegistrationContext {
  readonly delegate: Delegate;
  /** Called when a change of config entries changed a registration. */
  readonly onChange: () => void;
}

export class ProxySettings implements Disposable {
  readonly #options: ProxySettingsOptions;
  readonly #stopped = new AbortController();
  /** The requests that are watched, as JSON, by service ID. */
  readonly #watched = new Map<string, string>();

  constructor(options: ProxySettingsOptions) {
    this.#options = options;
  }

  /**
   * Reads the settings of all proxies that were registered since the last call.
   * @throws an outage; the next call tries again
   */
  async update(): Promise<void> {
    const { state, config, platform } = this.#options;
    const { unconfiguredProxies } = state;
    if (config().enableCentralServiceConfig) {
      await runInBatches(platform.clock, [...unconfiguredProxies], (id) => this.#configure(id));
    } else for (const id of unconfiguredProxies) state.markConfigured(id);
  }

  [Symbol.dispose](): void {
    this.#stopped.abort();
  }

  async #configure(id: string): Promise<void> {
    const { state, logger } = this.#options;
    const entry = state.services.get(id);
    if (entry === undefined) return;
    const request = this.#requestOf(entry);
    const key = JSON.stringify(request);
    let first: Answer<ServiceConfig> | undefined;
    if (this.#watched.get(id) !== key) {
      try {
        first = await this.#read(request, this.#stopped.signal);
        this.#apply(id, first.value);
      } catch (error) {
        if (isOutage(error)) throw error;
        logger.warn("Cannot read the settings of a proxy from config entries", {
          service: id,
          error: messageOf(error),
        });
      }
      void this.#watch(id, request, first?.meta.Index);
    }
    if (state.services.get(id)?.registered === entry.registered) state.markConfigured(id);
  }

  #requestOf(entry: ServiceEntry): Request {
    const { service: Name, upstreams, meshGatewayMode } = serviceConfigRequest(entry.registered);
    return {
      ...DEFAULT_QUERY,
      Token: tokenOf(this.#options, entry),
      Name,
      UpstreamIDs: upstreams.map((ID) => ({ ID })),
      Upstreams: null,
      MeshGateway: { Mode: meshGatewayMode },
    };
  }

  #read(request: Request, signal: AbortSignal): Promise<Answer<ServiceConfig>> {
    const { delegate } = this.#options;
    return delegate.call("ConfigEntry.ResolveServiceConfig", request, { signal });
  }

  #apply(id: string, settings: ServiceConfig): boolean {
    return this.#options.state.configureProxy(id, (proxy) => mergeServiceConfig(proxy, settings));
  }

  /**
   * Runs until the proxy is deregistered, or registered with another request.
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
      replaced.abort();
      if (this.#watched.get(id) === key) this.#watched.delete(id);
    });
    const signal = AbortSignal.any([this.#stopped.signal, replaced.signal]);
    if (firstIndex === undefined) await pause(platform.clock, RETRY_MS, signal);
    let MinQueryIndex = firstIndex ?? 0;
    while (!signal.aborted) {
      try {
        const { value, meta } = await this.#read({ ...request, MinQueryIndex }, signal);
        // A lower index: the servers have restored a snapshot.
        MinQueryIndex = meta.Index < MinQueryIndex ? 0 : meta.Index;
        if (!signal.aborted && this.#apply(id, value)) onChange();
      } catch {
        if (!signal.aborted) await pause(platform.clock, RETRY_MS, signal);
      }
    }
  }
}
