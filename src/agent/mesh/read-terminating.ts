/** Reads which services a terminating gateway represents: its config entry has the gateway's name. */
import type { LinkedService, ProxySnapshot } from "../../connect/xds/index.ts";
import { RollcallError } from "../../errors/index.ts";
import { compileFilter } from "../../model/filter/index.ts";
import {
  CheckServiceNode,
  type NodeService,
  type ServiceResolver,
  type TerminatingGateway,
} from "../../model/index.ts";
import { clientOfToken } from "../../platform/index.ts";
import { DEFAULT_QUERY } from "../../rpc/index.ts";
import { querySource, readQuery, readServiceNames, repeat } from "./proxy-sources.ts";
import {
  INSTANCES,
  readChain,
  readServices,
  type Read,
  type SnapshotContext,
} from "./read-upstream.ts";
import type { Source } from "./shared-sources.ts";

type Entry = NonNullable<TerminatingGateway["Services"]>[number];
type Subsets = Pick<LinkedService, "instances" | "resolver" | "subsets">;

const ALL = "*";

/**
 * Returns undefined until everything is known.
 * @param identify returns the gateway with the certificate and the intentions of a service
 */
export function readTerminating(
  context: SnapshotContext,
  { Service: Name }: NodeService,
  Token: string,
  read: Read,
  identify: (service: string) => ProxySnapshot | undefined,
): readonly LinkedService[] | undefined {
  const query = { ...DEFAULT_QUERY, Token, Kind: "terminating-gateway", Name };
  const answer = readQuery(context, "ConfigEntry.Get", query, read);
  if (answer === undefined) return undefined;
  const entries = (answer.Entry as TerminatingGateway | null)?.Services ?? [];
  const wildcard = entries.find((entry) => entry.Name === ALL);
  const named = entries.filter((entry) => entry !== wildcard);
  const others = wildcard === undefined ? [] : readOthers(context, wildcard, named, Token, read);
  if (others === undefined) return undefined;
  // A service without a certificate, or that the token may not read, does not affect the others.
  return [...named, ...others].flatMap((entry): readonly LinkedService[] => {
    const proxy = identify(entry.Name);
    const chain = readChain(context, { Name: entry.Name, Token }, read);
    const key = JSON.stringify(["subsets", entry.Name, Token]);
    const subsets = read(key, subsetsSource(context, entry.Name, Token));
    if (proxy === undefined || chain === undefined || subsets === undefined) return [];
    return [{ proxy, chain, ...subsets, settings: entry }];
  });
}

/**
 * The instances of a service and of its subsets. The agent filters them, so that a changed filter applies without a new query.
 * A resolver can have thousands of slow filters, so they run in portions. Until the last has run, the previous result stays in use.
 */
const subsetsSource = (context: SnapshotContext, Name: string, Token: string): Source<Subsets> => ({
  follow: (emit, signal) => {
    let latest: Partial<Subsets> = {};
    let notify = (): void => {};
    const update = (part: Partial<Subsets>): void => {
      latest = { ...latest, ...part };
      notify();
    };
    signal.addEventListener("abort", () => notify());
    const ofInstances = { ...INSTANCES, Token, ServiceName: Name };
    const ofResolver = { ...DEFAULT_QUERY, Token, Kind: "service-resolver", Name };
    void querySource(context, "Health.ServiceNodes", ofInstances).follow(
      ({ Nodes }) => update({ instances: Nodes }),
      signal,
    );
    void querySource(context, "ConfigEntry.Get", ofResolver).follow(
      ({ Entry }) => update({ resolver: Entry as ServiceResolver | null }),
      signal,
    );
    return repeat(context, { name: "subsets", token: Token }, signal, async () => {
      const changed = new Promise<void>((resolve) => (notify = resolve));
      const { instances, resolver } = latest;
      if (instances !== undefined && resolver !== undefined) {
        const subsets = new Map<string, readonly CheckServiceNode[]>();
        for (const [name, { Filter }] of Object.entries(resolver?.Subsets ?? {})) {
          await context.scheduler.waitForStart(clientOfToken(Token), "subsets", signal);
          subsets.set(name, filterInstances(instances, Filter));
        }
        emit({ instances, resolver, subsets });
      }
      await changed;
      return 0;
    });
  },
});

/** A filter that fails matches no instance. */
function filterInstances(
  instances: readonly CheckServiceNode[],
  filter: string,
): readonly CheckServiceNode[] {
  if (filter === "") return instances;
  try {
    return instances.filter(compileFilter(filter, CheckServiceNode));
  } catch (error) {
    if (error instanceof RollcallError) return [];
    throw error;
  }
}

/** Returns the settings of the wildcard for all services that have no proxy. */
function readOthers(
  context: SnapshotContext,
  wildcard: Entry,
  named: readonly Entry[],
  Token: string,
  read: Read,
): readonly Entry[] | undefined {
  const names = readServiceNames(context, Token, read)?.filter(
    (name) => name !== "consul" && named.every((entry) => entry.Name !== name),
  );
  if (names === undefined) return undefined;
  const instances = names.map((Name) => readServices(context, { Name, Token }, read));
  if (instances.includes(undefined)) return undefined;
  return names
    .filter((_, index) => instances[index]?.every(({ Service }) => Service.Kind === ""))
    .map((Name) => ({ ...wildcard, Name }));
}
