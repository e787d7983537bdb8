/**
 * Derives the compared requests from the operations of Consul and Rollcall, and from the parameters
 * and headers of each.
 */
import { readFileSync } from "node:fs";
import { ROUTES } from "../../../../src/http/routes/routes.ts";
import { fieldCases } from "./field-cases.ts";
import { fixedId, TOKENS, type Setup } from "./records.ts";
import { SAMPLES, type Sample } from "./samples.ts";

export interface Case extends Pick<Sample, "body" | "before" | "reads" | "after"> {
  /** Unique within a setup. */
  readonly title: string;
  /** `METHOD path` */
  readonly request: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** Default: the management token, if ACLs are enabled. */
  readonly token?: string;
}

const CONSUL_PARAMETERS = new URL(
  "../../../../src/agent/api-parameters/testdata/consul-1.16-parameters.txt",
  import.meta.url,
);

/** The parameters and headers that Consul or Rollcall read, by `METHOD path`. */
export const OPERATIONS = new Map<string, Set<string>>();
/** The operations that only Rollcall has. */
export const OWN_OPERATIONS: string[] = [];

for (const line of readFileSync(CONSUL_PARAMETERS, "utf8").match(/^[A-Z].*/gm) ?? []) {
  const [operation = "", names = ""] = line.split(":");
  const known = OPERATIONS.get(operation) ?? [];
  OPERATIONS.set(operation, new Set([...known, ...(names.match(/\S+/g) ?? [])]));
}
for (const { prefix, operations } of ROUTES) {
  for (const [method, { query }] of operations) {
    const names = OPERATIONS.get(`${method} ${prefix}`);
    if (names === undefined) OWN_OPERATIONS.push(`${method} ${prefix}`);
    // Where Consul ignores `peer`, it returns local records.
    // src/server/endpoints/imported-catalog.test.ts covers these reads. Consul does not know
    // `fail-open`: see test/interop/cluster/fail-open.test.ts. It also ignores `expires-at`, and
    // `cas` for ACL records and queries: see the tests in src/cli/acl/.
    const ownCas = /^\/v1\/(acl|query)\//.test(prefix) ? ["cas"] : [];
    for (const name of Object.keys(query)) {
      if (!["peer", "fail-open", "expires-at", ...ownCas].includes(name)) names?.add(name);
    }
  }
}

const FLAGS = `cached consistent count expanded explain global keys leader logjson merge-central-config pretty prune raw recurse
  replace-existing-checks stale versions`;

/** Valid and invalid values of each parameter and header, separated by `|`. */
const VALUES: Readonly<Record<string, string>> = {
  ...Object.fromEntries(FLAGS.split(/\s+/).map((name) => [name, ""])),
  ...Object.fromEntries(
    [
      ["dc datacenter compile-dc", "dc1|none"],
      ["ns partition authmethod-ns X-Consul-Namespace X-Consul-Partition", "default|x"],
      ["token X-Consul-Token", TOKENS.weak],
      ["query", "up"],
      ["connect enable local-only passing pem wan", "|true|false|x"],
      ["cas fence flags index limit relay-factor", "1|x"],
      ["max_stale ttl wait", "1h|x"],
      ["acquire release", "$session|x"],
      ["separator seperator", "/"],
      ["after hash id lock node note peer reason search segment service", "x"],
      ["destination name servicename source", "web|x"],
    ].flatMap(([names = "", values = ""]) => names.split(" ").map((name) => [name, values])),
  ),
  Accept: "text/plain",
  "Accept-Encoding": "gzip",
  Authorization: `Bearer ${TOKENS.weak}`,
  "Cache-Control": "max-age=100|max-age=x",
  "X-Forwarded-For": "10.0.0.2",
  address: "10.0.0.9:8300|x",
  authmethod: "jwt|x",
  by: "source|x",
  filter: "(|None == x|Node == n1|Name == web|Service == web|Service.Service == web",
  format: "text|prometheus|x",
  kind: "ingress-gateway|x",
  loglevel: "error|x",
  near: "_agent|n2|x",
  "node-meta": "rack:n2|x",
  policy: "$policy|x",
  role: "$role|x",
  "source-type": "consul|x",
  tag: "n2|x",
};
const TOKEN_NAMES = new Set(["token", "X-Consul-Token", "Authorization"]);
const INVALID_BODIES = ["", "{", "{}", "[]", '{"None":1}'];

function parameterCases(valid: Case, name: string): Case[] {
  const values = VALUES[name];
  if (values === undefined) throw new Error(`add values for the parameter ${name}`);
  const base = TOKEN_NAMES.has(name) ? { ...valid, token: "" } : valid;
  return values.split("|").map((value) => {
    const title = `${valid.title} with ${name}=${value}`;
    if (/^[A-Z]/.test(name)) return { ...base, title, headers: { [name]: value } };
    const [path, query = ""] = valid.request.split("?");
    // A result can have the index 1.
    const wait = name === "index" && path?.startsWith("GET") === true ? "&wait=1s" : "";
    const others = query.split("&").filter((part) => !part.startsWith(`${name}=`));
    const request = `${path}?${name}=${value.replaceAll(" ", "+")}${wait}&${others.join("&")}`;
    return { ...base, title, request };
  });
}

/** Returns the requests of a sample, and those for a record that does not exist. */
function sampleCases(operation: string): Case[] {
  const isSimple = operation.startsWith("GET") && !operation.endsWith("/");
  const sample = SAMPLES[operation] ?? (isSimple ? {} : undefined);
  if (sample === undefined) throw new Error(`add a sample for ${operation}`);
  const { ends = "", bodies = {} } = sample;
  const valid = ends.split(" ");
  const query = valid[0]?.replace(/^[^?]*/, "");
  const hasName = operation.endsWith("/") && sample.isAddress !== true;
  const missing = hasName ? ["", "none", fixedId(9)].map((end) => end + query) : [];
  const cases = [...valid, ...missing].map((end): Case => {
    const request = operation + end;
    const undo = operation !== "PUT /v1/kv/" ? {} : { after: [`DELETE /v1/kv/${end}`] };
    return { ...sample, ...undo, title: request, request };
  });
  const [first] = cases as [Case];
  const others = Object.entries(bodies).map(([name, body]) => withBody(first, name, body));
  return [...cases, ...others];
}

const withBody = (valid: Case, name: string, body: unknown): Case => ({
  ...valid,
  title: `${valid.title} with the body ${name}`,
  body,
});

/** ACLs and keyrings are varied where they are enabled, and all else with the defaults. */
const setupOf = (operation: string): Setup =>
  /acl\/|agent\/token|keyring/.test(operation) ? "acl" : "defaults";

function operationCases(setup: Setup, operation: string): Case[] {
  const samples = sampleCases(operation);
  const [valid] = samples as [Case];
  const names = [...(OPERATIONS.get(operation) ?? [])].toSorted();
  const byCallers = Object.entries(setup === "acl" ? TOKENS : {})
    .filter(([caller]) => caller !== "management")
    .flatMap(([caller, token]) =>
      (caller === "weak" ? samples : [valid]).map((one) => ({
        ...one,
        title: `${one.title} as ${caller}`,
        token,
      })),
    );
  const byTokens = names
    .filter((name) => setup === "acl" && TOKEN_NAMES.has(name))
    .flatMap((name) => parameterCases(valid, name));
  if (SAMPLES[operation]?.isOnlyDenied === true) return [...byCallers, ...byTokens];
  if (setup !== setupOf(operation)) return [valid, ...byCallers, ...byTokens];
  return [
    ...samples,
    ...byCallers,
    ...byTokens,
    ...names
      .filter((name) => !TOKEN_NAMES.has(name))
      .flatMap((name) => parameterCases(valid, name)),
    ...(typeof valid.body === "object" ? INVALID_BODIES : []).map((body) =>
      withBody(valid, `'${body}'`, body),
    ),
    ...fieldCases(operation, valid),
  ];
}

/** Returns the cases in the order in which they run: all reads precede the writes. */
export function casesOf(setup: Setup): Case[] {
  const writes = Object.keys(SAMPLES).filter((name) => !name.startsWith("GET"));
  const others = [...OPERATIONS.keys()].filter((name) => !writes.includes(name));
  const paths = new Set([...OPERATIONS.keys()].map((name) => name.replace(/^\w+ /, "")));
  const ofPaths = [...paths, "/", "/none", "/v1/none"].flatMap((path) =>
    ["OPTIONS", "PATCH"].map((method) => `${method} ${path}`),
  );
  return [
    ...(setup === "defaults" ? ofPaths : []).map((request) => ({ title: request, request })),
    ...[...others, ...writes].flatMap((operation) => operationCases(setup, operation)),
  ];
}
