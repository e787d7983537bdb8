/**
 * Logs of connections and requests, from the `access_logs` block of a proxy (Consul docs: "Access
 * Logs").
 */
import { tryParseJson } from "../../encoding/json/index.ts";
import { oncePer } from "../../model/index.ts";
import { typed, type Message } from "./messages.ts";
import type { ProxySnapshot } from "./proxy-snapshot.ts";

const LOGGERS = "envoy.extensions.access_loggers";
const TYPES = {
  stdout: `${LOGGERS}.stream.v3.StdoutAccessLog`,
  stderr: `${LOGGERS}.stream.v3.StderrAccessLog`,
  file: `${LOGGERS}.file.v3.FileAccessLog`,
} as const;
/** The fields of an access log whose format is not configured, as in Consul. */
const DEFAULT_FORMAT = {
  start_time: "%START_TIME%",
  route_name: "%ROUTE_NAME%",
  method: "%REQ(:METHOD)%",
  path: "%REQ(X-ENVOY-ORIGINAL-PATH?:PATH)%",
  protocol: "%PROTOCOL%",
  response_code: "%RESPONSE_CODE%",
  response_flags: "%RESPONSE_FLAGS%",
  response_code_details: "%RESPONSE_CODE_DETAILS%",
  connection_termination_details: "%CONNECTION_TERMINATION_DETAILS%",
  bytes_received: "%BYTES_RECEIVED%",
  bytes_sent: "%BYTES_SENT%",
  duration: "%DURATION%",
  upstream_service_time: "%RESP(X-ENVOY-UPSTREAM-SERVICE-TIME)%",
  x_forwarded_for: "%REQ(X-FORWARDED-FOR)%",
  user_agent: "%REQ(USER-AGENT)%",
  request_id: "%REQ(X-REQUEST-ID)%",
  authority: "%REQ(:AUTHORITY)%",
  upstream_host: "%UPSTREAM_HOST%",
  upstream_cluster: "%UPSTREAM_CLUSTER%",
  upstream_local_address: "%UPSTREAM_LOCAL_ADDRESS%",
  downstream_local_address: "%DOWNSTREAM_LOCAL_ADDRESS%",
  downstream_remote_address: "%DOWNSTREAM_REMOTE_ADDRESS%",
  requested_server_name: "%REQUESTED_SERVER_NAME%",
  upstream_transport_failure_reason: "%UPSTREAM_TRANSPORT_FAILURE_REASON%",
};

type Proxy = Pick<ProxySnapshot, "service">;

/**
 * Returns the field `access_log` of a listener, for the connections that match none of its filter
 * chains.
 */
export const listenerLog = (proxy: Proxy): Message =>
  proxy.service.Proxy.AccessLogs.DisableListenerLogs
    ? {}
    : createLog(proxy, { filter: { response_flag_filter: { flags: ["NR"] } } });

/** Returns the field `access_log` of a filter; no field if the proxy logs nothing. */
export const accessLog = ({ service }: Proxy): Message => filterLog(service);

/**
 * Returns the access log settings of a proxy's filters. The result is cached, because thousands of
 * filters share it.
 */
const filterLog = oncePer((service: Proxy["service"]) => createLog({ service }, {}));

function createLog(proxy: Proxy, fields: Message): Message {
  const { Enabled, Type, Path, JSONFormat, TextFormat } = proxy.service.Proxy.AccessLogs;
  if (!Enabled) return {};
  const isFile = Type === "file" && Path !== "";
  const type = isFile ? TYPES.file : TYPES[Type === "stderr" ? "stderr" : "stdout"];
  // With an invalid format, the proxy must still get the rest of its configuration.
  const log_format =
    TextFormat === "" || JSONFormat !== ""
      ? { json_format: tryParseJson(JSONFormat) ?? DEFAULT_FORMAT }
      : { text_format_source: { inline_string: TextFormat.replace(/\n?$/, "\n") } };
  const logger = typed(type, { ...(isFile ? { path: Path } : {}), log_format });
  return { access_log: [{ name: "Consul Listener Log", typed_config: logger, ...fields }] };
}
