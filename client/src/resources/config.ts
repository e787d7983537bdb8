/** Config entries: the settings of the service mesh (`/v1/config`). */
import type * as types from "../endpoints.ts";
import { unlessMissing } from "../errors.ts";
import type { Options } from "../request.ts";
import type { Transport } from "../transport.ts";

/** The type of each kind of config entry, by the name of that kind. */
export interface ConfigEntries {
  /** The listeners of an API gateway. */
  "api-gateway": types.APIGatewayConfigEntry;
  /** The services that peered clusters may use. */
  "exported-services": types.ExportedServicesConfigEntry;
  /** A certificate of an API gateway, in files on the machine of the gateway. */
  "file-system-certificate": types.FileSystemCertificateConfigEntry;
  /** The rules by which an API gateway routes HTTP requests. */
  "http-route": types.HTTPRouteConfigEntry;
  /** The ports on which an ingress gateway offers services. */
  "ingress-gateway": types.IngressGatewayConfigEntry;
  /** A certificate of an API gateway, stored in the entry itself. */
  "inline-certificate": types.InlineCertificateConfigEntry;
  /** An issuer of JSON Web Tokens, which intentions can require. */
  "jwt-provider": types.JWTProviderConfigEntry;
  /** The settings of the whole service mesh. */
  mesh: types.MeshConfigEntry;
  /** The default settings of all proxies. */
  "proxy-defaults": types.ProxyConfigEntry;
  /** The settings of one service, such as its protocol. */
  "service-defaults": types.ServiceConfigEntry;
  /** The services that may connect to one service. */
  "service-intentions": types.ServiceIntentionsConfigEntry;
  /** The subsets of a service, and its failover. */
  "service-resolver": types.ServiceResolverConfigEntry;
  /** The rules that route the HTTP requests for a service. */
  "service-router": types.ServiceRouterConfigEntry;
  /** The weights by which the requests for a service are divided. */
  "service-splitter": types.ServiceSplitterConfigEntry;
  /** The service to which an API gateway forwards TCP connections. */
  "tcp-route": types.TCPRouteConfigEntry;
  /** The services outside of the mesh that a gateway reaches. */
  "terminating-gateway": types.TerminatingGatewayConfigEntry;
}
/** The name of a kind of config entry, such as `service-defaults`. */
export type ConfigKind = keyof ConfigEntries;

type Optional<T> = T extends readonly (infer Item)[]
  ? readonly Optional<Item>[]
  : T extends object
    ? { readonly [Field in keyof T]?: Optional<T[Field]> }
    : T;
/** An entry to write: all fields but `Kind` are optional. */
export type ConfigEntryInput<K extends ConfigKind> = Optional<ConfigEntries[K]> & {
  /** The kind of the entry, which decides which other fields it has. */
  readonly Kind: K;
};

type ReadOptions = Options<"GET /v1/config/:kindAndName">;

/**
 * The config entries of a datacenter, which are the settings of the service mesh. The permission
 * depends on the kind: `intention` for `service-intentions`, `service` for the other entries of one
 * service, and usually `mesh` for the rest.
 *
 * @example
 *   await client.config.set({ Kind: "service-defaults", Name: "web", Protocol: "http" });
 *   const defaults = await client.config.get("service-defaults", "web");
 */
export class Config {
  readonly #transport: Transport;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /**
   * Returns an entry, or undefined if it does not exist.
   *
   * @throws {RangeError} if the name is empty
   */
  async get<K extends ConfigKind>(
    kind: K,
    name: string,
    options: ReadOptions = {},
  ): Promise<ConfigEntries[K] | undefined> {
    if (name === "") throw new RangeError("a config entry needs a name");
    const found = await unlessMissing(this.#read(`${kind}/${name}`, options));
    return found as ConfigEntries[K] | undefined;
  }

  /** Returns the entries of a kind that the token may read. */
  async list<K extends ConfigKind>(
    kind: K,
    options: ReadOptions = {},
  ): Promise<readonly ConfigEntries[K][]> {
    return ((await this.#read(kind, options)) ?? []) as readonly ConfigEntries[K][];
  }

  /**
   * Creates or replaces an entry. With `cas`, only if it has this `ModifyIndex`; 0 stands for no
   * entry.
   *
   * @returns whether it was written
   */
  async set<K extends ConfigKind>(
    entry: ConfigEntryInput<K>,
    options: Options<"PUT /v1/config"> = {},
  ): Promise<boolean> {
    const body = entry as Readonly<Record<string, unknown>>;
    return (await this.#transport.call("PUT /v1/config", { ...options, body })).value;
  }

  /**
   * Deletes an entry. Deleting a missing entry is no error.
   *
   * @returns false if `cas` is not the `ModifyIndex` of the entry
   */
  async delete(
    kind: ConfigKind,
    name: string,
    options: Options<"DELETE /v1/config/:kindAndName"> = {},
  ): Promise<boolean> {
    const request = { ...options, path: `${kind}/${name}` };
    return (await this.#transport.call("DELETE /v1/config/:kindAndName", request)).value !== false;
  }

  async #read(path: string, options: ReadOptions): Promise<unknown> {
    return (await this.#transport.call("GET /v1/config/:kindAndName", { ...options, path })).value;
  }
}
