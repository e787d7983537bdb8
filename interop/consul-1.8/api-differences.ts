/**
 * The differences between the recorded responses of Consul 1.8.7 and those of an agent with
 * `api_compatibility = "current"`. http-fixtures.test.ts fails for any other difference.
 */
import { CONSUL_VERSION } from "../../src/model/index.ts";
import { findValueSpans, type RawResponse } from "./fixture-normalize.ts";
import type { Fixture } from "./fixture-replay.ts";

const HEADERS: ReadonlySet<string> = new Set([
  "X-Consul-Default-Acl-Policy",
  "X-Consul-Query-Backend",
]);

/** New fields of JSON bodies. api-comparison/ compares their values. */
const FIELDS: ReadonlySet<string> = new Set(
  `Backend BindAddr BuildDate Datacenter ExposedPort GRPC GRPCUseTLS Interval LastIndex Mode NotModified OSService Peer PeerName
  PrimaryDatacenter ResultsFilteredByACLs RollcallVersion SamenessGroup ServiceLocality ServiceSocketPath Targets TCPUseTLS Timeout
  TLSServerName UDP consul-version ft_si grpc_port grpc_tls_port read_replica version_metadata`.split(
    /\s+/,
  ),
);

/** Status and start of the new response by case (`group/id`). */
const CHANGED_CASES: Readonly<Record<string, string>> = {
  "general/root-no-ui": "200 Consul Agent: UI disabled. To enable, set ui_config.enabled=true",
  "general/unknown-path": "404 Invalid URL path: not a recognized HTTP API endpoint\n",
  "general/trailing-slash": "404 Invalid URL path: not a recognized HTTP API endpoint\n",
  "general/unknown-path-root": "404 Invalid URL path: if attempting to use the HTTP API, ensure",
  "agent/agent-service-deregister-unknown": '404 Unknown service ID "ghost". Ensure that',
  "agent/agent-service-maint-unknown": '404 Unknown service ID "ghost". Ensure that',
  "agent/agent-check-pass-unknown": '404 Unknown check ID "ghost". Ensure that',
  "agent/agent-check-deregister-unknown": '404 Unknown check ID "ghost". Ensure that',
  "agent/agent-check-register-no-service": '404 ServiceID "ghost" does not exist',
  "agent/agent-metrics-prometheus-off": "200 ",
  // 65 operations are allowed, but the keys do not exist.
  "txn/txn-too-many": "409 {",
  "agent/agent-service-deregister-missing": '404 Unknown service ID "". Ensure that',
  "agent/agent-check-deregister-missing": '404 Unknown check ID "". Ensure that',
  "catalog/catalog-gateway-services-unknown": "200 []",
  "catalog/catalog-register-check-unknown-service": "500 Unknown service ID '",
  "kv/kv-acquire-not-uuid": '500 raft apply failed: invalid session "bad"',
  "session/session-info-not-uuid": "200 []",
  "query/query-get-unknown": "404 Query not found",
  "query/query-execute-unknown": "404 Query not found",
  "query/query-explain-unknown": "404 Query not found",
};

/** Returns status and start of the response to a case that was changed. */
export const changedResponse = ({ group, id }: Fixture): string | undefined =>
  CHANGED_CASES[`${group}/${id}`];

/** The cases with another status or text. */
export const CHANGED: readonly string[] = Object.keys(CHANGED_CASES);

/**
 * Parts of error texts, and what replaces them. Written apart from `src/http/legacy-api.ts`, so
 * that each checks the other.
 */
const NEW_TEXTS: readonly (readonly [RegExp, string])[] = [
  [/^Bad request: /, ""],
  [
    /^(?=missing session$|invalid session|failed compiling template|name .* aliases)/,
    "raft apply failed: ",
  ],
  [/^(?=Missing (check '|node registration)|Check '.*' is in critical state$)/, "apply failed: "],
  [/(?<=^Must provide service name) with ID$/, " (Service.Service) when service ID is provided"],
  [
    /(\t.*\n)?\t\* Port must be set .*\n/,
    "\t* Port or SocketPath must be set for a connect-proxy\n$1",
  ],
  [/(?<=Script, HTTP, )or TCP/, "H2PING, TCP, UDP or OSService"],
  [/(?<=Failed to join )\S+: dial tcp (\S+):/, "$1: dial tcp $1:"],
  [/(?<=docs\/agent\/)options\.html/, "config/config-files"],
];

function newText({ status, body }: RawResponse): string {
  const text = NEW_TEXTS.reduce((result, [old, part]) => result.replace(old, part), body);
  return status === 400 && /^\d+ errors? occurred:/.test(text)
    ? `Validation failed: ${text}`
    : text;
}

/** Returns the recorded response with the text and the version of later versions. */
export const withNewText = (recorded: RawResponse): RawResponse => ({
  ...recorded,
  body: newText(recorded).replaceAll('"1.8.7', `"${CONSUL_VERSION}`),
});

/** Returns the response without new headers. */
export const withoutNewHeaders = (response: RawResponse): RawResponse => ({
  ...response,
  headers: response.headers.filter(([name]) => !HEADERS.has(name)),
});

/** Returns the JSON pointers of the new fields in a body. */
export function newFields(ours: RawResponse, recorded: RawResponse): readonly string[] {
  if (!ours.body.startsWith("{") && !ours.body.startsWith("[")) return [];
  const known = findValueSpans(recorded.body);
  return [...findValueSpans(ours.body).keys()].filter((pointer) => {
    const name = pointer.slice(pointer.lastIndexOf("/") + 1);
    return FIELDS.has(name) && !known.has(pointer);
  });
}
