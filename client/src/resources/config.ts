/** Config entries: the settings of the service mesh (`/v1/config`). */
import type * as types from "../endpoints.ts";
import { unlessMissing } from "../errors.ts";
import type { Options } from "../request.ts";
import type { Transport } from "../transport.ts";

/** By kind. */
export interface ConfigEntries {
  "api-gateway": types.APIGatewayConfigEntry;
  "exported-services": types.ExportedServicesConfigEntry;
  "file-system-certificate": types.FileSystemCertificateConfigEntry;
  "http-route": types.HTTPRouteConfigEntry;
  "ingress-gateway": types.IngressGatewayConfigEntry;
  "inline-certificate": types.InlineCertificateConfigEntry;
  "jwt-provider": types.JWTProviderConfigEntry;
  mesh: types.MeshConfigEntry;
  "proxy-defaults": types.ProxyConfigEntry;
  "service-defaults": types.ServiceConfigEntry;
  "service-intentions": types.ServiceIntentionsConfigEntry;
  "service-resolver": types.ServiceResolverConfigEntry;
  "service-router": types.ServiceRouterConfigEntry;
  "service-splitter": types.ServiceSplitterConfigEntry;
  "tcp-route": types.TCPRouteConfigEntry;
  "terminating-gateway": types.TerminatingGatewayConfigEntry;
}
export type ConfigKind = keyof ConfigEntries;

type Optional<T> = T extends readonly (infer Item)[]
  ? readonly Optional<Item>[]
  : T extends object
    ? { readonly [Field in keyof T]?: Optional<T[Field]> }
    : T;
/** An entry to write: all fields but `Kind` are optional. */
export type ConfigEntryInput<K extends ConfigKind> = Optional<ConfigEntries[K]> & {
  readonly Kind: K;
};

type ReadOptions = Options<"GET /v1/config/:kindAndName">;

export class Config {
  readonly #transport: Transport;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /** Returns undefined if the entry does not exist. */
  async get<K extends ConfigKind>(
    kind: K,
    name: string,
    options: ReadOptions = {},
  ): Promise<ConfigEntries[K] | undefined> {
    if (name === "") throw new RangeError("a config entry needs a name");
    const found = await unlessMissing(this.#read(`${kind}/${name}`, options));
    return found as ConfigEntries[K] | undefined;
  }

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

  /** @returns false if `cas` is not the `ModifyIndex` of the entry */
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
