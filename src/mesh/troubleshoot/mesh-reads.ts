/**
 * The reads of one answer. All have the caller's token, and use only methods that Consul's servers
 * have too.
 */
import type { Authorizer } from "../../acl/index.ts";
import { messageOf, reasonOf, RollcallError } from "../../errors/index.ts";
import type { CaRoot, ConfigEntry, DiscoveryTarget } from "../../model/index.ts";
import type { Delegate, MethodName, Methods, QueryOptions } from "../../rpc/index.ts";
import { COMMANDS } from "./advised-commands.ts";
import { unknown, type Finding, type Instances } from "./finding.ts";

export interface ReadContext {
  readonly delegate: Delegate;
  /** The options of all reads, with the caller's token and the datacenter of the source. */
  readonly options: QueryOptions;
  readonly authorizer: Authorizer;
  readonly signal: AbortSignal;
}

/** A read has failed for a reason that leaves other reads possible. */
export class UnreadableError extends Error {
  readonly finding: Finding;
  constructor(finding: Finding) {
    super(finding.Text);
    this.finding = finding;
  }
}

type Place = Pick<DiscoveryTarget, "Service"> &
  Partial<Pick<DiscoveryTarget, "Datacenter" | "Peer">>;

const ALL_NODES = "`node:read` on all nodes";
const ALL_SERVICES = `\`service:read\` on all services, and ${ALL_NODES}`;

export class MeshReads {
  readonly #context: ReadContext;
  readonly #replies = new Map<string, Promise<unknown>>();

  constructor(context: ReadContext) {
    this.#context = context;
  }

  get options(): QueryOptions {
    return this.#context.options;
  }

  get datacenter(): string {
    return this.#context.options.Datacenter;
  }

  /**
   * Sends each query once, so that all steps see the same state.
   *
   * @throws {UnreadableError} without permission, and for the errors of another datacenter
   */
  call<M extends MethodName>(
    method: M,
    given: Omit<Methods[M]["args"], keyof QueryOptions> & Partial<QueryOptions>,
  ): Promise<Methods[M]["reply"]> {
    const { delegate, options, signal } = this.#context;
    const args = { ...options, ...given, Datacenter: given.Datacenter || this.datacenter };
    const key = JSON.stringify([method, args]);
    const reply =
      this.#replies.get(key) ??
      delegate.call(method, args as Methods[M]["args"], { signal }).catch((error: unknown) => {
        signal.throwIfAborted();
        throw this.#explain(error, args.Datacenter);
      });
    this.#replies.set(key, reply);
    return reply as Promise<Methods[M]["reply"]>;
  }

  #explain(error: unknown, datacenter: string): unknown {
    const text = messageOf(error);
    if (error instanceof RollcallError && error.code === "request/forbidden") {
      const { access, target } = error.meaning.missingPermission ?? {};
      const on = target === undefined ? "" : ` on ${target}`;
      const needs = access === undefined ? "more permissions" : `\`${access}\`${on}`;
      return new UnreadableError(
        unknown("The token cannot read everything this step needs.", `Use a token with ${needs}.`),
      );
    }
    if (datacenter === this.datacenter) return error;
    const advice = `Run ${COMMANDS.listDatacenters()} to confirm that ${datacenter} exists and its servers are alive.`;
    return new UnreadableError(unknown(`Datacenter ${datacenter} cannot be read: ${text}`, advice));
  }

  /** Returns the instances of the service itself. */
  instances(place: Place, filter = ""): Promise<Instances> {
    return this.#health("Health.ServiceNodes", place, filter);
  }

  /**
   * Returns the sidecars of a service, its native instances, and its terminating gateways. Of a
   * peer: its mesh gateways.
   */
  proxies(place: Place, filter = ""): Promise<Instances> {
    return this.#health("Health.ConnectNodes", place, filter);
  }

  async #health(
    method: "Health.ServiceNodes" | "Health.ConnectNodes",
    { Service: ServiceName, Datacenter = "", Peer = "" }: Place,
    Filter: string,
  ): Promise<Instances> {
    const where = Peer === "" ? { Datacenter } : { PeerName: Peer };
    const all = { ServiceTags: [], NodeMetaFilters: {}, Status: "any" } as const;
    const { value, meta } = await this.call(method, { ...all, ...where, ServiceName, Filter });
    const { authorizer } = this.#context;
    const isOfService = method === "Health.ServiceNodes" && Peer === "";
    // Check the permissions here too, because a server does not tell a caller with the anonymous
    // token that it has filtered a list.
    const mayRead = isOfService
      ? authorizer.allows("service", ServiceName, "read") && authorizer.allowsAll("node", "read")
      : this.#readsCatalog || (Peer !== "" && authorizer.allowsAny("service", "write"));
    const needs = isOfService
      ? `\`service:read\` on "${ServiceName}", and ${ALL_NODES}`
      : ALL_SERVICES;
    return { nodes: value.Nodes, missing: mayRead && !meta.IsFilteredByAcls ? "" : needs };
  }

  get #readsCatalog(): boolean {
    const { authorizer } = this.#context;
    return authorizer.allowsAll("service", "read") && authorizer.allowsAll("node", "read");
  }

  async meshGateways(Datacenter: string): Promise<Instances> {
    const Filter = 'Service.Kind == "mesh-gateway"';
    const { value } = await this.call("Internal.ServiceDump", { Datacenter, Filter });
    return { nodes: value.Nodes, missing: this.#readsCatalog ? "" : ALL_SERVICES };
  }

  /**
   * Returns the terminating gateways of a service that only the `Destination` of its
   * `service-defaults` defines; undefined for others.
   */
  async destinationGateways({ Service, Peer }: DiscoveryTarget): Promise<Instances | undefined> {
    const defaults = Peer === "" ? await this.entry("service-defaults", Service) : undefined;
    if (defaults === undefined || !("Destination" in defaults) || !defaults.Destination) {
      return undefined;
    }
    const query = { ServiceName: Service, ServiceKind: "terminating-gateway" };
    const { value } = await this.call("Internal.ServiceGateways", query);
    return { nodes: value.Nodes ?? [], missing: this.#readsCatalog ? "" : ALL_SERVICES };
  }

  async entry(Kind: string, Name: string): Promise<ConfigEntry | undefined> {
    return (await this.call("ConfigEntry.Get", { Kind, Name })).value.Entry ?? undefined;
  }

  /**
   * Returns the active root certificate of the mesh. Returns undefined if the mesh is disabled, or
   * its certificate authority has not started.
   */
  async activeRoot(): Promise<CaRoot | undefined> {
    try {
      return (await this.call("ConnectCA.Roots", {})).value.Roots?.find(({ Active }) => Active);
    } catch (error) {
      const reason = reasonOf(error);
      if (reason === "mesh-disabled" || reason === "ca-not-ready") return undefined;
      throw error;
    }
  }
}
