/** Validates texts with Envoy's variables, such as `%REQ(x-id)%` (Envoy docs: "Substitution Formatter"). */

/** The variables that need no argument. */
export const FORMAT_VARIABLES: ReadonlySet<string> = new Set(
  `BYTES_RECEIVED BYTES_SENT CONNECTION_ID CONNECTION_TERMINATION_DETAILS DOWNSTREAM_DIRECT_REMOTE_ADDRESS
  DOWNSTREAM_DIRECT_REMOTE_ADDRESS_WITHOUT_PORT DOWNSTREAM_LOCAL_ADDRESS DOWNSTREAM_LOCAL_ADDRESS_WITHOUT_PORT DOWNSTREAM_LOCAL_PORT
  DOWNSTREAM_LOCAL_SUBJECT DOWNSTREAM_LOCAL_URI_SAN DOWNSTREAM_PEER_CERT DOWNSTREAM_PEER_CERT_V_END DOWNSTREAM_PEER_CERT_V_START
  DOWNSTREAM_PEER_FINGERPRINT_256 DOWNSTREAM_PEER_ISSUER DOWNSTREAM_PEER_SERIAL DOWNSTREAM_PEER_SUBJECT DOWNSTREAM_PEER_URI_SAN
  DOWNSTREAM_REMOTE_ADDRESS DOWNSTREAM_REMOTE_ADDRESS_WITHOUT_PORT DOWNSTREAM_REMOTE_PORT DOWNSTREAM_TLS_CIPHER
  DOWNSTREAM_TLS_SESSION_ID DOWNSTREAM_TLS_VERSION DOWNSTREAM_TRANSPORT_FAILURE_REASON DURATION FILTER_CHAIN_NAME GRPC_STATUS HOSTNAME
  PATH PROTOCOL REQUESTED_SERVER_NAME REQUEST_DURATION REQUEST_TX_DURATION RESPONSE_CODE RESPONSE_CODE_DETAILS RESPONSE_DURATION
  RESPONSE_FLAGS RESPONSE_TX_DURATION ROUTE_NAME START_TIME STREAM_ID TRACE_ID UPSTREAM_CLUSTER UPSTREAM_HOST UPSTREAM_LOCAL_ADDRESS
  UPSTREAM_PEER_SUBJECT UPSTREAM_PROTOCOL UPSTREAM_REMOTE_ADDRESS UPSTREAM_REQUEST_ATTEMPT_COUNT UPSTREAM_TLS_VERSION
  UPSTREAM_TRANSPORT_FAILURE_REASON`.split(/\s+/),
);

/** A header, optionally a second one as its default, and a maximum length; the time in a format; or an environment variable. */
const WITH_ARGUMENT =
  /(?:REQ|RESP|TRAILER)\([\w:.-]+(?:\?[\w:.-]+)?\)(?::\d{1,6})?|START_TIME\((?:[\w :./+-]|%(?:E?\d)?[a-mo-zA-DF-NP-Z])+\)|ENVIRONMENT\(\w+\)/;
/** `%%` stands for the character itself. */
const PERCENT = new RegExp(`%%|%(?:${WITH_ARGUMENT.source})%|%(?<name>\\w+)%|(?<single>%)`, "g");

/** Returns what is wrong, as the predicate of a sentence. */
export function validateFormat(text: string): string | undefined {
  for (const { groups = {} } of text.matchAll(PERCENT)) {
    const { name, single } = groups;
    if (single !== undefined)
      return "contains a % that starts no supported variable; write %% for the character";
    if (name !== undefined && !FORMAT_VARIABLES.has(name)) {
      return `contains the unsupported variable %${name}%`;
    }
  }
  return undefined;
}
