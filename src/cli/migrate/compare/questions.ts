/** The requests that `migrate compare` may send, and those that it derives from the data. */
import { parseIp, type Query } from "../../../encoding/go/index.ts";
import { foldCase } from "../../../model/index.ts";
import type { ReadView } from "../../../server/state/index.ts";

/** A GET request or a DNS question. `path` has no percent-encoding, and `name` no final dot. */
export type Request =
  | Readonly<{ kind: "http"; path: string; query: Query }>
  | Readonly<{ kind: "dns"; name: string; type: string }>;

/** A request that is safe to send. */
export type Question = Request & {
  /** The request without its names, such as `GET /v1/kv/:name` or `DNS SRV service`. */
  readonly route: string;
  /** The name of the service, node or other record that the request asks for, or "". */
  readonly subject: string;
  /** Paths whose indexes cover the data that the answer's own index, if it has one, does not. */
  readonly indexPaths: readonly string[];
};

export interface Scope {
  readonly state: ReadView;
  /** The DNS domains in lower case, without a final dot. Empty if DNS is not compared. */
  readonly domains: readonly string[];
}

const words = (text: string): string[] => text.trim().split(/\s+/);

/** The routes below only read replicated data. Never add one that has an effect. */
const LISTS = words(`
  catalog/nodes catalog/services coordinate/nodes session/list query connect/ca/roots
  connect/intentions acl/policies acl/roles acl/tokens acl/token/self acl/auth-methods
  acl/binding-rules operator/autopilot/configuration`);
const ROUTES = [
  ...LISTS,
  ...words(`
    catalog/service/:name catalog/node/:name catalog/gateway-services/:name health/service/:name
    health/connect/:name health/node/:name kv/:name query/:name/execute query/:name config/:name
    discovery-chain/:name connect/intentions/match`),
].map((route) => [route, new RegExp(`^/v1/${route.replace(":name", "(.*)")}$`)] as const);

const SAMPLED_KEYS = 200;
/** The largest folder that is read with all its keys. */
const FOLDER_MAX_KEYS = 100;

/** Returns the question for a request, or undefined if it is unsafe or cannot be compared. */
export function toQuestion(request: Request, scope: Scope): Question | undefined {
  return request.kind === "http" ? toHttpQuestion(request, scope) : toDnsQuestion(request, scope);
}

function toHttpQuestion(
  { path, query }: Request & { kind: "http" },
  { state }: Scope,
): Question | undefined {
  // Consul redirects such a path, so a key like `../agent/leave` would reach any other route.
  if (/\/\/|\/\.\.?(\/|$)/.test(path)) return undefined;
  const [route, pattern] = ROUTES.find(([, one]) => one.test(path)) ?? [];
  if (route === undefined) return undefined;

  let subject = pattern?.exec(path)?.[1] ?? "";
  const indexPaths: string[] = [];
  if (route === "query/:name/execute") {
    const service = serviceOfLocalQuery(state, subject);
    if (service === undefined) return undefined;
    subject = service;
    indexPaths.push(...queryPaths(state, service));
  }
  if (route.startsWith("connect/intentions/")) indexPaths.push("/v1/connect/intentions");

  return { kind: "http", path, query, route: `GET /v1/${route}`, subject, indexPaths };
}

function toDnsQuestion(
  request: Request & { kind: "dns" },
  { state, domains }: Scope,
): Question | undefined {
  const name = foldCase(request.name);
  if (name.length > 253 || !/^([\w-]{1,63}\.)+[\w-]{1,63}$/.test(name)) return undefined;

  // Consul forwards all other names to its recursors, or to other datacenters.
  const suffix = domains.map((domain) => `.${domain}`).find((one) => name.endsWith(one));
  const local = suffix === undefined ? "" : name.slice(0, -suffix.length);
  const [, labels, form] = /^(.+)\.(service|virtual|node|query)$/.exec(local) ?? [];
  if (labels === undefined) return undefined;

  const route = `DNS ${request.type} ${form}`;
  if (form === "node") {
    return { ...request, route, subject: labels, indexPaths: [`/v1/catalog/node/${labels}`] };
  }

  // The labels are `_SERVICE._TAG` (RFC 2782), `TAG.SERVICE`, or `SERVICE`.
  const named = /^_([^.]+)\._[^.]+$/.exec(labels)?.[1];
  const subject =
    form === "query"
      ? serviceOfLocalQuery(state, named ?? labels)
      : (named ?? labels.split(".").at(-1));
  if (subject === undefined) return undefined;
  if (request.type !== "SRV" && hasRandomAlias(state, subject)) return undefined;

  const health = `/v1/health/${form === "virtual" ? "connect" : form}/${subject}`;
  const indexPaths = form === "query" ? queryPaths(state, subject) : [health];
  return { ...request, route, subject, indexPaths };
}

/** Returns the paths of the data from which a prepared query for a service is answered. */
const queryPaths = (state: ReadView, service: string): string[] => [
  "/v1/query",
  `/v1/health/service/${service}`,
  ...(state.meshInstances(service).length > 0 ? [`/v1/health/connect/${service}`] : []),
];

/** Returns the service of a prepared query; undefined if the query is missing or can fail over. */
function serviceOfLocalQuery(state: ReadView, idOrName: string): string | undefined {
  try {
    const { Service: service, Failover } = state.resolveQuery(idOrName)?.Service ?? {};
    const canFailOver =
      Failover?.NearestN || Failover?.Datacenters?.length || Failover?.Targets?.length;
    return canFailOver || service?.includes("/") ? undefined : service;
  } catch {
    // The template cannot be rendered for this name, so its failover is unknown.
    return undefined;
  }
}

/** Whether an answer can be the CNAME record of one instance that is picked from several. */
function hasRandomAlias(state: ReadView, service: string): boolean {
  const addresses = state
    .instances(service)
    .map((one) => one.Service.Address || (state.nodeOf(one)?.Address ?? ""));
  return addresses.length > 1 && addresses.some((address) => parseIp(address) === undefined);
}

const get = (path: string, ...query: Query): Request => ({
  kind: "http",
  path: `/v1/${path}`,
  query,
});

/** Yields requests for each service, node, prepared query and config entry, and for some keys. */
export function* deriveRequests({ state, domains }: Scope): Generator<Request> {
  const lookups = (name: string, ...types: readonly string[]): Request[] =>
    domains.flatMap((domain) =>
      types.map((type) => ({ kind: "dns", name: `${name}.${domain}`, type })),
    );

  yield* LISTS.map((path) => get(path));
  for (const name of state.serviceNames()) {
    yield get(`catalog/service/${name}`);
    yield get(`health/service/${name}`);
    yield get(`health/service/${name}`, ["passing", ""]);
    yield* lookups(`${name}.service`, "A", "SRV");
    if (state.meshInstances(name).length === 0) continue;
    yield get(`health/connect/${name}`);
    yield get(`discovery-chain/${name}`);
    yield get("connect/intentions/match", ["by", "destination"], ["name", name]);
    yield* lookups(`${name}.virtual`, "A");
  }
  for (const { Node } of state.nodes()) {
    yield get(`catalog/node/${Node}`);
    yield get(`health/node/${Node}`);
    yield* lookups(`${Node}.node`, "A");
  }
  for (const { ID, Name } of state.preparedQueries()) {
    yield get(`query/${ID}`);
    yield get(`query/${Name || ID}/execute`);
    yield* lookups(`${Name || ID}.query`, "SRV");
  }
  for (const { Kind, Name } of state.configEntries.stored()) {
    yield get(`config/${Kind}`);
    yield get(`config/${Kind}/${Name}`);
    if (Kind.endsWith("-gateway")) yield get(`catalog/gateway-services/${Name}`);
  }
  yield* sampleKeys(state);
}

/** Yields requests for evenly spaced keys, and for their folders if those are small. */
function* sampleKeys(state: ReadView): Generator<Request> {
  const step = Math.ceil(state.keyCount() / SAMPLED_KEYS);
  let position = 0;
  for (const { Key } of state.keysAfter("", "")) {
    if (position++ % step !== 0) continue;
    yield get(`kv/${Key}`);

    const folder = Key.slice(0, Key.lastIndexOf("/") + 1);
    let count = 0;
    for (const _ of state.keysAfter(folder, "")) if (++count > FOLDER_MAX_KEYS) break;
    if (count > FOLDER_MAX_KEYS) continue;
    yield get(`kv/${folder}`, ["keys", ""], ["separator", "/"]);
    yield get(`kv/${folder}`, ["recurse", ""]);
  }
}
