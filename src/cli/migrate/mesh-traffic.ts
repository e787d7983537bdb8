/** Finds the settings with which Envoy passes traffic that it refuses with Consul. docs/envoy-differences.md has the reasons. */
import {
  foldCase,
  requiresJwt,
  type ConfigEntry,
  type ConfigEntryKind,
  type ConfigEntryOf,
  type NodeService,
} from "../../model/index.ts";

interface Mesh {
  readonly entries: readonly ConfigEntry[];
  readonly proxies: readonly { readonly service: NodeService }[];
  /** The services that have instances of their own. */
  readonly serviceNames: ReadonlySet<string>;
}

const entriesOf = <K extends ConfigEntryKind>({ entries }: Mesh, kind: K) =>
  entries.filter(({ Kind }) => Kind === kind) as ConfigEntryOf<K>[];

/** Returns the kinds and names of the entries that match. */
const find = <K extends ConfigEntryKind>(
  mesh: Mesh,
  kind: K,
  matches: (entry: ConfigEntryOf<K>) => unknown,
): string[] =>
  entriesOf(mesh, kind)
    .filter(matches)
    .map(({ Name }) => `${kind} ${Name}`);

type Source = NonNullable<ConfigEntryOf<"service-intentions">["Sources"]>[number];
const withSource = (mesh: Mesh, matches: (source: Source) => unknown): string[] =>
  find(mesh, "service-intentions", ({ Sources }) => Sources?.some(matches));

/** Returns the defaults and the proxies with a setting. */
const withSetting = (
  mesh: Mesh,
  matches: (settings: Pick<NodeService["Proxy"], "Mode" | "Expose" | "EnvoyExtensions">) => unknown,
): string[] => [
  ...find(mesh, "proxy-defaults", matches),
  ...find(mesh, "service-defaults", matches),
  ...mesh.proxies
    .filter(({ service }) => matches(service.Proxy))
    .map(({ service }) => service.Service),
];

/** Envoy accepts these versions of TLS only on request. */
const isOldTls = (version = ""): boolean => /^TLSv1_[01]$/.test(version);

const hasAuthorizer = (settings: Pick<NodeService["Proxy"], "EnvoyExtensions">): boolean =>
  settings.EnvoyExtensions?.some(({ Name }) => Name === "builtin/ext-authz") === true;

const FINDERS = {
  paths: (mesh) => [
    ...withSource(mesh, ({ Permissions }) => Permissions?.length),
    ...find(mesh, "service-router", ({ Routes }) => Routes?.length),
  ],
  peers: (mesh) => withSource(mesh, ({ Peer }) => Peer),
  wildcards: (mesh) => {
    const ofAll = entriesOf(mesh, "service-intentions").find(({ Name }) => Name === "*")?.Sources;
    const restricts = ofAll?.some(({ Name, Action }) => Name !== "*" && Action === "deny");
    return restricts
      ? withSource(mesh, ({ Name, Action }) => Name === "*" && Action !== "deny")
      : [];
  },
  "case of names": (mesh) => {
    const names = new Set(
      mesh.proxies.map(({ service }) => service.Proxy.DestinationServiceName || service.Service),
    );
    const counts = new Map<string, number>();
    for (const name of names) counts.set(foldCase(name), (counts.get(foldCase(name)) ?? 0) + 1);
    return withSource(
      mesh,
      ({ Name }) => (counts.get(foldCase(Name)) ?? 0) > Number(names.has(Name)),
    );
  },
  JWT: (mesh) => [
    ...find(mesh, "jwt-provider", ({ ClockSkewSeconds }) => ClockSkewSeconds > 60),
    ...find(mesh, "service-intentions", (entry) =>
      [entry, ...(entry.Sources ?? []).flatMap((one) => one.Permissions ?? [])].some(requiresJwt),
    ),
  ],
  extensions: (mesh) => withSetting(mesh, hasAuthorizer),
  "TLS of gateways": (mesh) => [
    ...find(mesh, "api-gateway", ({ Listeners }) =>
      Listeners?.some(({ TLS }) => isOldTls(TLS.MinVersion)),
    ),
    ...find(mesh, "ingress-gateway", (entry) =>
      entry.Listeners?.some(
        ({ TLS, Services }) =>
          isOldTls(TLS?.TLSMinVersion || entry.TLS.TLSMinVersion) ||
          Services?.some((one) => one.TLS?.SDS && one.Hosts?.some((host) => host.includes(":"))),
      ),
    ),
  ],
  "exposed paths": (mesh) =>
    withSetting(mesh, ({ Expose }) => Expose.Checks || Expose.Paths?.length),
  "transparent proxies": (mesh) => withSetting(mesh, ({ Mode }) => Mode === "transparent"),
  "terminating gateways": (mesh) =>
    find(mesh, "terminating-gateway", ({ Services }) =>
      Services?.some(({ Name }) => {
        const isThis = (one: { readonly Name: string }): boolean =>
          [Name, one.Name].includes("*") || one.Name === Name;
        return (
          entriesOf(mesh, "exported-services").some((all) => all.Services?.some(isThis)) ||
          entriesOf(mesh, "service-defaults").some((one) => isThis(one) && one.ExternalSNI) ||
          entriesOf(mesh, "service-resolver").some((one) => isThis(one) && one.Subsets)
        );
      }),
    ),
  "API gateways": (mesh) => find(mesh, "http-route", () => true),
  "exported services": (mesh) => {
    const proxied = new Set(
      mesh.proxies.map(({ service }) => service.Proxy.DestinationServiceName),
    );
    const hasGateway = mesh.proxies.some(({ service }) => service.Kind === "mesh-gateway");
    const withOnlySidecars = [...proxied].filter((name) => name && !mesh.serviceNames.has(name));
    return [
      ...find(mesh, "exported-services", ({ Services }) =>
        Services?.some(({ Name }) => !proxied.has(Name)),
      ),
      ...(hasGateway ? withOnlySidecars : []),
    ];
  },
} satisfies Record<string, (mesh: Mesh) => readonly string[]>;

export type MeshFinding = keyof typeof FINDERS;

/** Returns each subject with its finding in parentheses. */
export const findMoreTraffic = (mesh: Mesh): readonly string[] =>
  Object.entries(FINDERS).flatMap(([finding, finder]) =>
    finder(mesh).map((subject) => `${subject} (${finding})`),
  );
