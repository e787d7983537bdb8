/**
 * The differences between the recorded responses of Consul 1.8.7 and those of an agent with `api_compatibility = "current"`:
 * each with the version of Consul that introduced it. http-fixtures.test.ts fails for any other difference.
 */
import { CONSUL_VERSION } from "../src/model/index.ts";
import { findValueSpans, type RawResponse } from "./fixture-normalize.ts";
import type { Fixture } from "./fixture-replay.ts";

/** New headers, by name. */
const HEADERS: Readonly<Record<string, string>> = {
  "X-Consul-Default-Acl-Policy": "1.10",
  "X-Consul-Query-Backend": "1.10",
};

/** New fields of JSON bodies, by name. */
const FIELDS: Readonly<Record<string, string>> = {
  BindAddr: "1.10",
  BuildDate: "1.10",
  Datacenter: "1.10",
  ExposedPort: "1.10",
  Interval: "1.10",
  PrimaryDatacenter: "1.10",
  ServiceSocketPath: "1.10",
  Timeout: "1.10",
  read_replica: "1.9",
  grpc_port: "1.13",
  grpc_tls_port: "1.14",
  version_metadata: "1.12",
  LastIndex: "1.16",
  RollcallVersion: "only Rollcall",
  "consul-version": "1.16",
};

/** The start of error texts until version 1.12. */
const OLD_PREFIX = /^Bad request: /;

interface ChangedCases {
  readonly since: string;
  /** Status and start of the new response by case (`group/id`). */
  readonly cases: Readonly<Record<string, string>>;
}

const CHANGED_CASES: readonly ChangedCases[] = [
  {
    since: "1.10",
    cases: {
      "general/root-no-ui": "200 Consul Agent: UI disabled. To enable, set ui_config.enabled=true",
      "general/unknown-path": "404 Invalid URL path: not a recognized HTTP API endpoint\n",
      "general/trailing-slash": "404 Invalid URL path: not a recognized HTTP API endpoint\n",
      "general/unknown-path-root":
        "404 Invalid URL path: if attempting to use the HTTP API, ensure",
    },
  },
  {
    since: "1.11",
    cases: {
      "agent/agent-service-deregister-unknown": '404 Unknown service ID "ghost". Ensure that',
      "agent/agent-service-maint-unknown": '404 Unknown service ID "ghost". Ensure that',
    },
  },
  {
    since: "1.12",
    cases: {
      "agent/agent-check-pass-unknown": '404 Unknown check ID "ghost". Ensure that',
      "agent/agent-check-deregister-unknown": '404 Unknown check ID "ghost". Ensure that',
      "agent/agent-check-register-no-service": '404 ServiceID "ghost" does not exist',
      // 65 operations are allowed, but the keys do not exist.
      "txn/txn-too-many": "409 {",
    },
  },
];

/** Returns status and start of the response to a case that was changed. */
export const changedResponse = ({ group, id }: Fixture): string | undefined =>
  CHANGED_CASES.map(({ cases }) => cases[`${group}/${id}`]).find((found) => found !== undefined);

/** The cases with another status or text. */
export const CHANGED: readonly string[] = CHANGED_CASES.flatMap(({ cases }) => Object.keys(cases));

/** Returns the recorded response with the text and the version of later versions. */
export const withNewText = (recorded: RawResponse): RawResponse => ({
  ...recorded,
  body: recorded.body.replace(OLD_PREFIX, "").replaceAll('"1.8.7', `"${CONSUL_VERSION}`),
});

/** Returns the response without new headers. */
export const withoutNewHeaders = (response: RawResponse): RawResponse => ({
  ...response,
  headers: response.headers.filter(([name]) => HEADERS[name] === undefined),
});

/** Returns the JSON pointers of the new fields in a body. */
export function newFields(ours: RawResponse, recorded: RawResponse): readonly string[] {
  if (!ours.body.startsWith("{") && !ours.body.startsWith("[")) return [];
  const known = findValueSpans(recorded.body);
  return [...findValueSpans(ours.body).keys()].filter((pointer) => {
    const name = pointer.slice(pointer.lastIndexOf("/") + 1);
    return FIELDS[name] !== undefined && !known.has(pointer);
  });
}
