/** Configures the Envoys of the proxies that are registered with this agent. */
import { unresolvedError, type PermissionSource } from "../../acl/index.ts";
import type { ProxySource, ProxySubscriber } from "../../mesh/xds/index.ts";
import { messageOf, RollcallError } from "../../errors/index.ts";
import type { NodeService } from "../../model/index.ts";
import { every, SerialQueue } from "../../platform/index.ts";
import {
  faultOf,
  ProxyConfiguration,
  type MeshOptions,
  type ProxyConfigurationOptions,
} from "./proxy-configuration.ts";
import { SharedSources } from "./shared-sources.ts";

/**
 * The interval at which the token of an Envoy's stream is checked again. It can lose its permission
 * while nothing else changes, and until the next check the stream receives new private keys.
 */
const AUTHORIZE_EVERY_MS = 10_000;

const OUTAGE_CHECK_MS = 10_000;

type Refusal = Parameters<ProxySubscriber["refuse"]>;

/**
 * Returns the service for which a token needs write access, and whose private key the proxy gets.
 */
const identityOf = ({ Proxy, Service }: NodeService): string =>
  Proxy.DestinationServiceName || Service;

const hasSameIdentity = (a: NodeService, b: NodeService | undefined): boolean =>
  a.Kind === b?.Kind && a.Service === b.Service && identityOf(a) === identityOf(b);

export interface ProxyConfigurationsOptions extends MeshOptions {
  /** Resolves the tokens of Envoys. Undefined if access control is disabled. */
  readonly permissions: PermissionSource | undefined;
}

export class ProxyConfigurations implements ProxySource, Disposable {
  readonly #options: ProxyConfigurationsOptions;
  readonly #sources: SharedSources;
  readonly #recent: ProxyConfigurationOptions["recent"] = { rebuilds: new SerialQueue() };
  readonly #proxies = new Map<string, ProxyConfiguration>();
  /**
   * The configurations that no Envoy uses, but that are kept during an outage, by proxy ID. Each
   * function stops the timer and the listener that would remove the configuration.
   */
  readonly #unused = new Map<string, () => void>();

  constructor(options: ProxyConfigurationsOptions) {
    this.#options = options;
    this.#sources = new SharedSources(options);
  }

  /**
   * Subscribes an Envoy to the configuration of a proxy. If the proxy is unknown, the Envoy waits
   * until it is registered.
   */
  subscribe(
    proxy: { readonly id: string; readonly token: string },
    subscriber: ProxySubscriber,
  ): Disposable {
    const { state, clock } = this.#options;
    let subscription: Disposable | undefined;
    let timer: Disposable | undefined;
    let isClosed = false;
    /** The registration for which the token was checked. */
    let accepted: NodeService | undefined;

    const refuse = (...refusal: Refusal): void => {
      close();
      subscriber.refuse(...refusal);
    };

    const authorize = async (): Promise<void> => {
      const entry = state.services.get(proxy.id);
      if (entry === undefined) return;
      const refusal = faultOf(entry.service) ?? (await this.#refusalOf(entry.service, proxy.token));
      // If the registration has changed during the check of the token, stop here: the listener
      // below handles that change.
      if (isClosed || !hasSameIdentity(entry.service, state.services.get(proxy.id)?.service)) {
        return;
      }
      timer?.[Symbol.dispose]();
      timer = clock.after(AUTHORIZE_EVERY_MS, () => void authorize());
      // While no server responds, an Envoy keeps its configuration.
      if (refusal?.[0] === "unavailable" && subscription !== undefined) return;
      if (refusal !== undefined) refuse(...refusal);
      else if (subscription === undefined) {
        accepted = entry.service;
        subscriber.accept();
        subscription = this.#configurationOf(proxy.id, entry.service).subscribe(subscriber);
      } else this.#proxies.get(proxy.id)?.followConfig();
    };

    const registration = state.onChange(proxy.id, () => {
      const entry = state.services.get(proxy.id);
      const fault = entry && faultOf(entry.service);
      if (accepted === undefined) void authorize();
      else if (entry === undefined) refuse("aborted", `proxy ${proxy.id} was deregistered`);
      else if (fault !== undefined) refuse(...fault);
      else if (!hasSameIdentity(accepted, entry.service)) {
        refuse("aborted", `proxy ${proxy.id} was registered for another service`);
      }
    });

    const close = (): void => {
      if (isClosed) return;
      isClosed = true;
      registration[Symbol.dispose]();
      timer?.[Symbol.dispose]();
      subscription?.[Symbol.dispose]();
    };

    void authorize();
    return { [Symbol.dispose]: close };
  }

  [Symbol.dispose](): void {
    for (const id of this.#proxies.keys()) this.#remove(id);
  }

  /** Returns why the token may not configure the proxy, with Consul's texts. */
  async #refusalOf(service: NodeService, token: string): Promise<Refusal | undefined> {
    const { permissions } = this.#options;
    if (permissions === undefined) return undefined;
    try {
      const { authorizer, isUnresolved } = await permissions.resolve(token);
      if (authorizer.allows("service", identityOf(service), "write")) return undefined;
      return ["permissionDenied", isUnresolved ? unresolvedError().message : "permission denied"];
    } catch (error) {
      const isUnknown = error instanceof RollcallError && error.code === "request/forbidden";
      if (isUnknown) return ["unauthenticated", `unauthenticated: ${messageOf(error)}`];
      return ["unavailable", messageOf(error)];
    }
  }

  /**
   * Keeps the configuration of a proxy without an Envoy until the servers respond again. Until
   * then, an Envoy that restarts could get no other configuration.
   */
  #removeAfterOutage(id: string, service: NodeService): void {
    const { clock, state, roots } = this.#options;
    if (!this.#proxies.has(id) || this.#unused.has(id)) return;
    const check = (): void => {
      const isSame = hasSameIdentity(service, state.services.get(id)?.service);
      if (!isSame || !roots.isQueryFailing) this.#remove(id);
    };
    const checks = [every(clock, OUTAGE_CHECK_MS, check), state.onChange(id, check)];
    this.#unused.set(id, () => checks.forEach((one) => one[Symbol.dispose]()));
    check();
  }

  #endChecks(id: string): void {
    this.#unused.get(id)?.();
    this.#unused.delete(id);
  }

  #remove(id: string): void {
    this.#endChecks(id);
    this.#proxies.get(id)?.[Symbol.dispose]();
    this.#proxies.delete(id);
  }

  #configurationOf(id: string, service: NodeService): ProxyConfiguration {
    this.#endChecks(id);
    const known = this.#proxies.get(id);
    if (known !== undefined) return known;
    const created = new ProxyConfiguration({
      ...this.#options,
      id,
      sources: this.#sources,
      recent: this.#recent,
      onUnused: () => this.#removeAfterOutage(id, service),
    });
    this.#proxies.set(id, created);
    return created;
  }
}
