/**
 * The tags that Envoy extracts from the names of its metrics. Dashboards for Consul's mesh rely on
 * them.
 */

/** The name of an upstream's cluster. Each word stands for one part without dots. */
const CLUSTER =
  "(?:custom_hash~)?(?:service_subset\\.)?service\\.namespace\\.(?:partition\\.)?datacenter\\.routing_type\\.trust_domain";
/**
 * The pattern of the names of clusters without a peer. Only those have a partition and a
 * datacenter.
 */
const LOCAL_CLUSTER = CLUSTER.replace("routing_type", "internal[^.]*");
const PEERED_CLUSTER = "service\\.(?:namespace\\.)?peer\\.external\\.trust_domain";
/** The prefix of the metrics of an upstream's listener. */
const UPSTREAM = "service(?:\\.namespace)?(?:\\.partition)?\\.datacenter\\.";
const PARTS =
  /custom_hash|service_subset|service|namespace|partition|datacenter|routing_type|trust_domain|peer/g;

/** Returns a regular expression that captures one part. */
const capture = (form: string, name: string): string =>
  form.replace(PARTS, (part) => (part === name ? "([^.]+)" : "[^.]+"));

const CLUSTER_TAGS = [
  ...["custom_hash", "service_subset", "service", "namespace", "routing_type", "trust_domain"].map(
    (name) => [name, capture(CLUSTER, name)],
  ),
  ...["partition", "datacenter"].map((name) => [name, capture(LOCAL_CLUSTER, name)]),
  ["target", capture(`(${CLUSTER.replace("datacenter", "datacenter)")}`, "")],
  ["full_target", capture(`(${CLUSTER})`, "")],
] as const;

interface ExtractedTag {
  readonly tag_name: string;
  /**
   * A pattern for the name of a metric. Envoy removes its first group from the name, and uses the
   * second as the tag's value.
   */
  readonly regex: string;
}

export function listExtractedTags(omitsDeprecatedTags: boolean): readonly ExtractedTag[] {
  const tag = (name: string, regex: string): ExtractedTag => ({
    tag_name: `consul.${name}`,
    regex,
  });
  const upstream = (name: string, kind: string, form = UPSTREAM): ExtractedTag =>
    tag(`upstream.${name}`, `^(?:tcp|http)\\.upstream${kind}\\.(${capture(form, name)})`);
  const deprecated = CLUSTER_TAGS.filter(([name]) => name !== "partition" && !omitsDeprecatedTags);
  return [
    ...CLUSTER_TAGS.map(([name, pattern]) =>
      tag(`destination.${name}`, `^cluster\\.(?:passthrough~)?(${pattern}\\.consul\\.)`),
    ),
    tag("destination.peer", `^cluster\\.(${capture(PEERED_CLUSTER, "peer")}\\.consul\\.)`),
    ...["service", "namespace"].map((name) => upstream(name, "(?:_peered)?")),
    ...["datacenter", "partition"].map((name) => upstream(name, "")),
    upstream("peer", "_peered", "service(?:\\.namespace)?\\.peer\\."),
    ...deprecated.map(([name = "", pattern]) => tag(name, `^cluster\\.(${pattern}\\.consul\\.)`)),
  ];
}
