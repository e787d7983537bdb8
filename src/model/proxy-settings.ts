/** Settings that a proxy gets from its registration, or from config entries. */
import { alias, any, bool, int, map, omitEmpty, struct, text, type Static } from "./schema.ts";

export const TransparentProxyConfig = struct("TransparentProxyConfig", {
  OutboundListenerPort: alias(
    omitEmpty(int({ description: "Default: 15001" })),
    "outbound_listener_port",
  ),
  DialedDirectly: alias(
    omitEmpty(bool({ description: "Whether clients can connect to single instances" })),
    "dialed_directly",
  ),
});
export type TransparentProxyConfig = Static<typeof TransparentProxyConfig>;

/** How proxies log connections and requests. */
export const AccessLogsConfig = struct("AccessLogsConfig", {
  Enabled: omitEmpty(bool()),
  DisableListenerLogs: alias(
    omitEmpty(bool({ description: "Whether connections that no listener accepts are left out" })),
    "disable_listener_logs",
  ),
  Type: omitEmpty(text({ description: "stdout (default), stderr or file" })),
  Path: omitEmpty(text()),
  JSONFormat: alias(omitEmpty(text()), "json_format"),
  TextFormat: alias(omitEmpty(text()), "text_format"),
});

export const EnvoyExtension = struct("EnvoyExtension", {
  Name: text(),
  Required: bool(),
  Arguments: map(any()),
  ConsulVersion: alias(text(), "consul_version"),
  EnvoyVersion: alias(text(), "envoy_version"),
});
export type EnvoyExtension = Static<typeof EnvoyExtension>;

const BUILT_EXTENSIONS = ["builtin/ext-authz", "builtin/lua", "builtin/property-override"] as const;
export type BuiltExtension = (typeof BUILT_EXTENSIONS)[number];

/** Whether Rollcall has an Envoy extension. Consul has further ones, such as `builtin/wasm`. */
export const isBuiltExtension = (name: string): name is BuiltExtension =>
  (BUILT_EXTENSIONS as readonly string[]).includes(name);
