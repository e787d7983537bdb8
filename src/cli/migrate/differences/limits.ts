/** The detectors of the limits in limits/limits.ts. A limit without a row here does not compile. */
import { policiesOfToken } from "../../../acl/index.ts";
import { compileChain } from "../../../mesh/config-entries/index.ts";
import { hasTooManyRules } from "../../../mesh/xds/index.ts";
import { RollcallError } from "../../../errors/index.ts";
import {
  checkRequest,
  LimitError,
  LIMITS,
  stringifyFreeForm,
  type LimitName,
} from "../../../limits/index.ts";
import {
  DATA_SHARE,
  isNearlyFull,
  oncePer,
  QUOTA_TAG,
  quotaOf,
  type StorageUsage,
} from "../../../model/index.ts";
import { compileQuery, isTemplate, type ReadView } from "../../../server/state/index.ts";
import { all, entries, entriesOf, proxies, type Facts, type Find, type Unread } from "../facts.ts";
import { transparentProxies, withConfig } from "../mesh-settings.ts";
import { BY_LOAD, BY_REQUESTS, type Detection } from "./row.ts";

/** Returns the limit that the work exceeds. Other rows report other errors. */
function exceededLimit(work: () => unknown): LimitName | undefined {
  try {
    work();
    return undefined;
  } catch (error) {
    if (!(error instanceof RollcallError)) throw error;
    return error instanceof LimitError ? error.limit : undefined;
  }
}

/**
 * Cuts a name to 100 characters, because a record can be listed for the very reason that its name
 * is too long.
 */
const shorten = (name: string): string => (name.length > 100 ? `${name.slice(0, 100)}…` : name);

/**
 * Returns the records that a client could not write again, each with the first limit that it
 * exceeds.
 */
const oversizedRecords = oncePer((state: ReadView) => {
  const { acl, configEntries } = state;
  const records = [
    ...state.nodes().map((one) => [`node ${one.Node}`, one] as const),
    ...state.services().map((one) => [`${one.Service.ID} on ${one.Node}`, one] as const),
    ...state
      .checksInState("any")
      .map((one) => [`check ${one.CheckID} on ${one.Node}`, one] as const),
    ...configEntries.stored().map((one) => [`${one.Kind} ${one.Name}`, one] as const),
    ...state.preparedQueries().map((one) => [`prepared query ${one.Name}`, one] as const),
    ...acl.tokens().map((one) => [`token ${one.AccessorID}`, one] as const),
    ...acl.roles().map((one) => [`role ${one.Name}`, one] as const),
    ...acl.authMethods().map((one) => [`auth method ${one.Name}`, one] as const),
  ];
  return records.flatMap(([name, record]) => {
    const { length } = stringifyFreeForm(record);
    const limit =
      length > LIMITS.command_size.value
        ? "command_size"
        : exceededLimit(() => checkRequest(record, length, "write"));
    return limit === undefined ? [] : [{ name: shorten(name), limit }];
  });
});

const unwritable = (limit: LimitName): Detection => ({
  blocker: [
    `These records exceed the ${limit} limit, so they couldn't be written again. Make them smaller.`,
    ({ snapshot }) =>
      oversizedRecords(snapshot.state).flatMap((one) => (one.limit === limit ? one.name : [])),
  ],
});

const MB = 1e6;

/**
 * Returns the quotas of the servers that run Rollcall, and that of a server with the given
 * configuration on this machine.
 */
function* usages({ snapshot, cluster, config }: Facts): Iterable<[string, StorageUsage] | Unread> {
  const SizeBytes = snapshot.sizeBytes;
  const unknown = (cluster?.servers ?? []).filter(({ agent }) => !agent?.tags[QUOTA_TAG]);
  for (const { name, agent } of cluster?.servers ?? []) {
    const QuotaBytes = Number(agent?.tags[QUOTA_TAG]);
    if (QuotaBytes > 0) yield [name, { SizeBytes, QuotaBytes }];
  }
  if (config?.settings?.server === true) {
    const QuotaBytes = quotaOf(config.settings.limits.storageMaxBytes, config.memoryLimitBytes);
    yield ["this configuration on this machine", { SizeBytes, QuotaBytes }];
  } else if (cluster === undefined || unknown.length > 0) {
    yield {
      unread: `Server memory. The storage quota must exceed ${Math.ceil(SizeBytes / DATA_SHARE / MB)} MB. Run the check on the smallest server, with its configuration.`,
    };
  }
}

const isFull = ({ SizeBytes, QuotaBytes }: StorageUsage): boolean =>
  SizeBytes >= DATA_SHARE * QuotaBytes;

const quotas =
  (matches: (usage: StorageUsage) => boolean): Find =>
  (facts) =>
    [...usages(facts)].flatMap<string | Unread>((one) => {
      if (!Array.isArray(one)) return one;
      const [name, usage] = one;
      const [size, quota] = [usage.SizeBytes, usage.QuotaBytes].map((n) => (n / MB).toFixed(1));
      return matches(usage) ? `${name}: ${size} of ${quota} MB` : [];
    });

const serviceCount = ({ snapshot }: Facts): number => snapshot.state.serviceNames("").length;

/** The size of one cluster in a request of Envoy, roughly. */
const CLUSTER_BYTES = 400;

const countJsonValues = (config: Readonly<Record<string, unknown>>): number =>
  Object.entries(config).reduce(
    (sum, [key, value]) =>
      sum +
      (/^envoy_.*_json$/.test(key) && typeof value === "string"
        ? value.split(/[,[{]/).length - 1
        : 0),
    0,
  );

export const LIMIT_ROWS: Readonly<Record<LimitName, Detection>> = {
  request_size: {
    blocker: [
      "These keys' values exceed the request_size limit, so they couldn't be written again. Make them smaller.",
      ({ snapshot }) =>
        snapshot.state
          .keysUnder("")
          .flatMap(({ Key, Value }) =>
            (Value?.length ?? 0) > LIMITS.request_size.value ? Key : [],
          ),
    ],
  },
  command_size: unwritable("command_size"),
  query_size: { noDetector: BY_REQUESTS },
  request_values: unwritable("request_values"),
  map_keys: unwritable("map_keys"),
  name_length: {
    ...unwritable("name_length"),
    difference: [
      "These keys exceed the name_length limit. They can be read and deleted, but not written.",
      ({ snapshot }) =>
        snapshot.state
          .keysUnder("")
          .flatMap(({ Key }) => (Key.length > LIMITS.name_length.value ? shorten(Key) : [])),
    ],
  },
  txn_trees: { noDetector: BY_REQUESTS },
  waiting_requests: { noDetector: BY_LOAD },
  top_recordings: { noDetector: BY_REQUESTS },
  reply_size: {
    difference: [
      "Combined, the records of these types exceed the reply_size limit. Clients must read them in batches.",
      ({ snapshot }) =>
        [...snapshot.bytes].flatMap(([type, size]) => (size > LIMITS.reply_size.value ? type : [])),
    ],
  },
  filter_work: { noDetector: BY_REQUESTS },
  acl_rules_size: {
    blocker: [
      "These tokens' policies exceed the acl_rules_size limit, so their requests would fail. Use fewer or shorter policies.",
      ({ snapshot: { state } }) => {
        const datacenter = state.nodes()[0]?.Datacenter ?? "";
        return state.acl
          .tokens()
          .filter((token) => exceededLimit(() => policiesOfToken(state.acl, token, datacenter)))
          .map(({ AccessorID }) => `token ${AccessorID}`);
      },
    ],
  },
  query_template_size: {
    blocker: [
      "These prepared query templates exceed a limit, so their lookups would fail. Make them smaller.",
      ({ snapshot }) =>
        snapshot.state
          .preparedQueries()
          .filter((query) => isTemplate(query) && exceededLimit(() => compileQuery(query)))
          .map(({ Name }) => `prepared query ${Name}`),
    ],
  },
  storage: {
    blocker: [
      "The data fills these servers' storage quota, so they would reject writes if elected leader. Delete data, add memory, or raise limits.storage_max_bytes.",
      quotas(isFull),
    ],
    difference: [
      "The data nearly fills these servers' storage quota. At 90%, the leader rejects new keys.",
      quotas((usage) => isNearlyFull(usage) && !isFull(usage)),
    ],
  },
  memory_requests: { noDetector: BY_LOAD },
  memory_replies: { noDetector: BY_LOAD },
  memory_mesh: {
    noDetector: "It depends on each agent's memory, which the cluster doesn't track",
  },
  memory_local: { noDetector: "An agent keeps all its existing registrations" },
  memory_raft: { noDetector: BY_LOAD },
  http_connections: { noDetector: "Consul has the same limit" },
  open_files: { noDetector: BY_LOAD },
  heap: { detectedBy: "storage" },
  metric_labels: { noDetector: BY_REQUESTS },
  transparent_proxy_services: {
    difference: [
      "These transparent proxies stop receiving updates if intentions permit them to reach more services than limits.transparent_proxy_max_services.",
      (facts) => {
        const configured = facts.config?.settings?.limits.transparentProxyMaxServices;
        const limit = configured ?? LIMITS.transparent_proxy_services.value;
        return serviceCount(facts) > limit ? transparentProxies(facts) : [];
      },
    ],
  },
  xds_request_size: {
    difference: [
      "These gateways stop receiving updates if they reach more than about 20,000 services.",
      (facts) =>
        serviceCount(facts) * CLUSTER_BYTES > LIMITS.xds_request_size.value
          ? proxies(({ Kind }) => Kind !== "connect-proxy")(facts)
          : [],
    ],
  },
  peering_message_size: { noDetector: "Consul has the same limit" },
  envoy_json_values: {
    blocker: [
      "The envoy_*_json settings in these records exceed the envoy_json_values limit, so they would be invalid. Make them smaller.",
      all(
        withConfig((config) => countJsonValues(config) > LIMITS.envoy_json_values.value),
        proxies(
          ({ Proxy }) =>
            [Proxy, ...(Proxy.Upstreams ?? [])].reduce(
              (sum, { Config }) => sum + countJsonValues(Config ?? {}),
              0,
            ) > LIMITS.envoy_json_values.value,
        ),
      ),
    ],
  },
  intention_rules_size: {
    blocker: [
      "The intentions for these services exceed the intention_rules_size limit, so Envoy would deny some sources. Use fewer sources or permissions.",
      (facts) =>
        entries("service-intentions", ({ Name }) =>
          hasTooManyRules({
            intentions: facts.snapshot.state.intentions.match("destination", Name),
          }),
        )(facts),
    ],
  },
  pending_certificates: { noDetector: BY_LOAD },
  certificate_request_size: {
    blocker: [
      "These gateways' hosts exceed the certificate_request_size limit, so they wouldn't get a certificate. Use wildcards or several gateways.",
      entries("ingress-gateway", ({ TLS, Listeners }) => {
        const hosts = (Listeners ?? [])
          .filter((listener) => TLS.Enabled || listener.TLS?.Enabled)
          .flatMap(({ Services }) => (Services ?? []).flatMap(({ Hosts }) => Hosts ?? []));
        // Estimate the size of the certificate request: each name has two more bytes for its DER
        // tag and length, and the Base64 of PEM makes the request a third longer.
        return (hosts.join("..").length * 4) / 3 > LIMITS.certificate_request_size.value;
      }),
    ],
  },
  repeated_mesh_records: {
    blocker: [
      "Each listener with the * service gets a copy of all services, and for these gateways the copies exceed the repeated_mesh_records limit. List the services by name instead.",
      (facts) => {
        const count = serviceCount(facts);
        return entries("ingress-gateway", ({ Listeners }) => {
          const services = (Listeners ?? []).flatMap(({ Services }) => Services ?? []);
          const { length } = services.filter(({ Name }) => Name === "*");
          return length * count > LIMITS.repeated_mesh_records.value;
        })(facts);
      },
    ],
  },
  merged_settings_size: {
    difference: [
      "The size of proxy-defaults, multiplied by the number of proxies, exceeds the merged_settings_size limit. Reads with ?merge-central-config can fail.",
      (facts) =>
        entries(
          "proxy-defaults",
          (entry) =>
            stringifyFreeForm(entry).length * facts.snapshot.proxies.length >
            LIMITS.merged_settings_size.value,
        )(facts),
    ],
  },
  discovery_chain_size: {
    blocker: [
      "These services' discovery chains exceed the discovery_chain_size limit, so their callers would get no routes. Use fewer routes, subsets or splitters.",
      (facts) =>
        (["service-router", "service-splitter", "service-resolver"] as const)
          .flatMap((kind) => entriesOf(facts, kind).map(({ Name }) => Name))
          .filter((name) =>
            exceededLimit(() => compileChain(facts.snapshot.state.configEntries.find, name)),
          ),
    ],
  },
};
