/**
 * ConfigEntry and DiscoveryChain: config entries, and the settings of proxies that follow from
 * them.
 */
import {
  extensionsOfEntry,
  normalizeConfigEntry,
  parseBootstrapEntries,
  requireValidEntryChange,
  type ConfigEntryChange,
} from "../../mesh/config-entries/index.ts";
import { compileDiscoveryChain } from "../../mesh/discovery-chain/index.ts";
import { resolveServiceConfig } from "../../mesh/proxy-config/index.ts";
import { refused, RollcallError } from "../../errors/index.ts";
import {
  CONFIG_ENTRIES,
  configEntryHash,
  isConfigEntryKind,
  entryOfRecord,
  recordOfEntry,
  sameRecord,
  type ConfigEntry,
  type ConfigEntryKind,
} from "../../model/index.ts";
import { onThreads, type Logger } from "../../platform/index.ts";
import type { Methods } from "../../rpc/index.ts";
import { canReadEntry } from "../access/index.ts";
import { faultBesideConsul } from "../gates/entry-gates.ts";
import { configEntryCommand, indexRow, type IndexView } from "../state/index.ts";
import { cacheKeyOf, queryHandler } from "./blocking-query.ts";
import { afterOtherWrites } from "./after-other-writes.ts";
import { caOf, valueOf, type EndpointContext, type Handlers } from "./handler.ts";
import { requireFreeIds, restorable } from "./intention-restore.ts";
import { migrateIntentionsNow } from "./legacy-intention-migration.ts";
import { FilterCache, readableFilter } from "./list-options.ts";

const filters = new FilterCache(CONFIG_ENTRIES["service-defaults"], (caller) => caller);

/**
 * The index of all queries for config entries. As in Consul, a change of any entry raises it, but
 * ends only the blocking queries that have read that entry.
 */
const RESULT = {
  index: (indexes: IndexView): number => indexes.index(indexRow.configEntries),
};

/** The kinds that `ConfigEntry.ListAll` returns if the request names none, as in Consul. */
const DEFAULT_LISTED_KINDS: readonly string[] = [
  "service-defaults",
  "proxy-defaults",
  "service-router",
  "service-splitter",
  "service-resolver",
  "ingress-gateway",
  "terminating-gateway",
];

type Op = Methods["ConfigEntry.Apply" | "ConfigEntry.Delete"]["args"]["Op"];
type WriteContext = Pick<EndpointContext, "apply" | "gates" | "platform" | "store">;

/**
 * Validates and writes an entry, after all earlier writes: otherwise, two changes that are valid by
 * themselves could contradict each other.
 *
 * @returns false if the entry has another index than the caller expects
 */
const write = (context: WriteContext, op: Op, entry: ConfigEntry): Promise<boolean> =>
  afterOtherWrites(context, "mesh", async () => {
    if (entry.CreateIndex < 0 || entry.ModifyIndex < 0) {
      throw refused("CreateIndex and ModifyIndex must not be negative");
    }
    const isDeleted = op === "delete" || op === "delete-cas";
    const extensions = isDeleted ? [] : extensionsOfEntry(entry);
    if (extensions.length > 0) {
      // Load the validation only now, because it needs the definitions of Envoy's messages, which
      // are large.
      const xds = await onThreads(context.platform.clock, import("../../mesh/xds/index.ts"));
      xds.requireValidExtensions(extensions);
      xds.requireAuthorizationForConsul(extensions);
    }

    if (entry.Kind === "service-intentions") await migrateIntentionsNow(context);
    const { configEntries, intentions } = context.store.view();
    const known = configEntries.find(entry.Kind as ConfigEntryKind, entry.Name);
    if (isDeleted && known === undefined) return true;
    if (op === "delete-cas" && (known?.ModifyIndex ?? 0) !== entry.ModifyIndex) return false;

    // Refuse to change the upper and lower case of a terminating gateway's name. Consul's servers
    // would disagree on the gateway's virtual IPs, because their snapshots lose the earlier
    // spelling.
    if (!isDeleted && known?.Kind === "terminating-gateway" && known.Name !== entry.Name) {
      throw refused(
        `The terminating gateway exists as "${known.Name}". Use that spelling, or delete it first`,
      );
    }
    const next = isDeleted ? undefined : asStored(context, entry);
    // As in Consul, a write that changes nothing keeps the index, and succeeds with any expected
    // index.
    if (
      next &&
      known?.Hash === next.Hash &&
      sameRecord(known, entryOfRecord(recordOfEntry(next)))
    ) {
      return true;
    }

    if (next !== undefined) requireFreeIds(intentions, next);
    await requireValidChange(context, {
      kind: entry.Kind as ConfigEntryKind,
      name: entry.Name,
      next,
    });
    const command = configEntryCommand(op === "delete-cas" ? "delete" : op, next ?? entry);
    return valueOf(await context.apply(command)) !== false;
  });

/**
 * Creates the entries of `config_entries.bootstrap` that do not exist, in an order in which each is
 * valid. Logs those that contradict other entries. In that case Consul gives up its leadership,
 * which stops the whole datacenter. Also logs those that differ from the stored ones.
 *
 * @throws {RollcallError} if the log does not accept a command
 */
export async function createBootstrapEntries(
  context: WriteContext & { readonly logger: Logger },
  blocks: readonly object[],
): Promise<void> {
  const storedOf = ({ Kind, Name }: ConfigEntry): ConfigEntry | undefined =>
    context.store.view().configEntries.find(Kind as ConfigEntryKind, Name);
  let pending = parseBootstrapEntries(blocks);
  for (const entry of pending) {
    const stored = storedOf(entry) ?? entry;
    // `Hash` is that of the entry as it was written, but a stored entry can lack it.
    if ([stored.Hash, configEntryHash(stored)].includes(configEntryHash(entry))) continue;
    context.logger.warn(
      'An entry in config_entries.bootstrap differs from the stored one and has no effect; apply it with "rollcall config write"',
      { kind: entry.Kind, name: entry.Name },
    );
  }
  const refusals = new Map<ConfigEntry, string>();
  for (let countBefore = Infinity; pending.length < countBefore; pending = [...refusals.keys()]) {
    countBefore = pending.length;
    refusals.clear();
    for (const entry of pending) {
      try {
        if (storedOf(entry) === undefined) {
          await write(context, "upsert-cas", { ...entry, ModifyIndex: 0 });
        }
      } catch (error) {
        if (!(error instanceof RollcallError)) throw error;
        if (error.code !== "request/refused" && error.code !== "request/too-large") throw error;
        refusals.set(entry, error.message);
      }
    }
  }
  for (const [{ Kind: kind, Name: name }, error] of refusals) {
    const text = "Cannot create an entry from config_entries.bootstrap; correct it and reload";
    context.logger.error(text, { kind, name, error });
  }
}

/**
 * Validates the change before it is proposed, since the state machine can neither pause nor apply
 * limits.
 */
async function requireValidChange(
  { store, platform }: WriteContext,
  change: ConfigEntryChange,
): Promise<void> {
  for (const _ of requireValidEntryChange(store.view().configEntries, change)) {
    await platform.scheduler.yield("bulk", "config entries");
  }
}

/**
 * Returns the entry with its hash.
 *
 * @throws {RollcallError} `request/refused` if a server of Consul would stop, or drop a part of the
 *   entry
 */
function asStored({ gates }: WriteContext, entry: ConfigEntry): ConfigEntry {
  const fault = faultBesideConsul(gates, entry);
  if (fault !== undefined) throw refused(fault);
  return { ...entry, Hash: configEntryHash(entry) };
}

/**
 * Returns an entry if clients may write its kind. Only the controller of API gateways writes
 * `bound-api-gateway`.
 *
 * @throws {RollcallError} `request/forbidden`, also without ACLs
 */
function writable(entry: ConfigEntry): ConfigEntry {
  if (entry.Kind !== "bound-api-gateway") return entry;
  throw new RollcallError("request/forbidden", "Permission denied: only writeable by controller");
}

/**
 * Returns a text as the kind of a config entry, if it is one.
 *
 * @throws {RollcallError} `request/refused`
 */
function requireKind(kind: string): ConfigEntryKind {
  if (!isConfigEntryKind(kind)) throw refused(`invalid config entry kind: ${kind}`);
  return kind;
}

const discoveryChain = queryHandler((args: Methods["DiscoveryChain.Get"]["args"]) => {
  const { Name, EvaluateInDatacenter } = args;
  const { OverrideProtocol, OverrideConnectTimeout, OverrideMeshGateway } = args;
  const overrides = {
    protocol: OverrideProtocol.toLowerCase(),
    connectTimeout: OverrideConnectTimeout,
    meshGatewayMode: OverrideMeshGateway.Mode,
  };
  const overrideKeys = Object.values(overrides).map(String);
  return {
    cacheKey: cacheKeyOf("DiscoveryChain.Get", Name, EvaluateInDatacenter, ...overrideKeys),
    evaluate: (view) => {
      const request = {
        service: Name,
        datacenter: EvaluateInDatacenter,
        trustDomain: view.ca.trustDomain(),
        overrides,
      };
      const chain = compileDiscoveryChain(request, view.configEntries.find);
      const ips = view.virtualIp(Name);
      return {
        Chain:
          ips === undefined
            ? chain
            : { ...chain, AutoVirtualIPs: [ips.address], ManualVirtualIPs: ips.manual },
      };
    },
    ...RESULT,
    index: (indexes) => indexes.index(indexRow.configEntries, indexRow.virtualIps),
  };
});

export const configEntryHandlers: Handlers<"ConfigEntry"> & Handlers<"DiscoveryChain"> = {
  "ConfigEntry.Apply": (context, { Op, Entry, isRestore }) =>
    write(context, Op, (isRestore ? restorable : normalizeConfigEntry)(writable(Entry))),
  "ConfigEntry.Delete": async (context, { Op, Entry }) => ({
    Deleted: await write(context, Op, writable(Entry)),
  }),
  "ConfigEntry.Get": queryHandler(({ Kind, Name }) => {
    const kind = requireKind(Kind);
    return {
      cacheKey: cacheKeyOf("ConfigEntry.Get", kind, Name),
      evaluate: ({ configEntries }) => ({ Entry: configEntries.find(kind, Name) ?? null }),
      ...RESULT,
    };
  }),
  "ConfigEntry.List": queryHandler(({ Kind, Filter }, caller) => {
    const kind = Kind === "" ? undefined : requireKind(Kind);
    if (Filter !== "" && kind !== "service-defaults") {
      throw refused(`filtering not supported for config entry kind=${Kind}`);
    }
    const { matches, filterKey } = readableFilter(filters, Filter, caller, canReadEntry);
    return {
      cacheKey: cacheKeyOf("ConfigEntry.List", Kind, filterKey),
      evaluate: ({ configEntries }) => ({
        Kind,
        Entries:
          kind === undefined ? configEntries.stored() : configEntries.list(kind).filter(matches),
      }),
      ...RESULT,
    };
  }),
  /** Lists the stored entries of several kinds. */
  "ConfigEntry.ListAll": queryHandler(({ Kinds }) => ({
    cacheKey: cacheKeyOf("ConfigEntry.ListAll", ...(Kinds ?? [])),
    evaluate: ({ configEntries }) => {
      const wanted = new Set(Kinds?.length ? Kinds : DEFAULT_LISTED_KINDS);
      return { Entries: configEntries.stored().filter(({ Kind }) => wanted.has(Kind)) };
    },
    ...RESULT,
  })),
  "ConfigEntry.ResolveServiceConfig": queryHandler((args) => {
    const { Name, UpstreamServiceNames, MeshGateway, Mode } = args;
    const upstreams = UpstreamServiceNames.flatMap(({ Peer, ServiceName }) => [
      Peer,
      ServiceName.Name,
    ]);
    return {
      cacheKey: cacheKeyOf(
        "ConfigEntry.ResolveServiceConfig",
        Name,
        Mode,
        MeshGateway.Mode,
        ...upstreams,
      ),
      evaluate: ({ configEntries }) => resolveServiceConfig(configEntries.find, args),
      ...RESULT,
    };
  }),
  "DiscoveryChain.Get": async (context, args, signal) => {
    await caOf(context).created();
    if (args.Name === "") throw refused("Must provide service name");
    const EvaluateInDatacenter = args.EvaluateInDatacenter || context.datacenter;
    return discoveryChain(context, { ...args, EvaluateInDatacenter }, signal);
  },
};
