/** Settings that a proxy gets from its registration, or from config entries. */
import {
  alias,
  any,
  bool,
  int,
  map,
  omitEmpty,
  struct,
  text,
  type Static,
} from "../schema/schema.ts";

export const TransparentProxyConfig = struct("TransparentProxyConfig", {
  OutboundListenerPort: alias(
    omitEmpty(
      int({
        description:
          "The port on which the proxy receives its service's redirected outbound connections. Default: 15001.",
      }),
    ),
    "outbound_listener_port",
  ),
  DialedDirectly: alias(
    omitEmpty(
      bool({
        description:
          "If true, transparent proxies can dial individual instances by IP address, in addition to using the service's virtual IP. Default: false.",
      }),
    ),
    "dialed_directly",
  ),
});
export type TransparentProxyConfig = Static<typeof TransparentProxyConfig>;

/** How proxies log connections and requests. */
export const AccessLogsConfig = struct("AccessLogsConfig", {
  Enabled: omitEmpty(
    bool({
      description:
        "If true, the proxy writes a line for each request or connection. Default: false.",
    }),
  ),
  DisableListenerLogs: alias(
    omitEmpty(
      bool({
        description:
          "If true, the proxy doesn't log connections it rejects because they match none of its destinations. Default: false.",
      }),
    ),
    "disable_listener_logs",
  ),
  Type: omitEmpty(
    text({
      description: "Where the proxy writes the log: `stdout` (the default), `stderr` or `file`.",
    }),
  ),
  Path: omitEmpty(
    text({
      description:
        "The path of the log file on the proxy's machine. Required when `Type` is `file`, and not allowed otherwise.",
    }),
  ),
  JSONFormat: alias(
    omitEmpty(
      text({
        description:
          "A JSON object, as a string, that defines each line's fields using Envoy variables, such as `%START_TIME%`. Default: a JSON line with 24 common fields.",
      }),
    ),
    "json_format",
  ),
  TextFormat: alias(
    omitEmpty(
      text({
        description:
          "A plain text format for each line, using Envoy variables. Can't be combined with `JSONFormat`.",
      }),
    ),
    "text_format",
  ),
});

export const EnvoyExtension = struct("EnvoyExtension", {
  Name: text({
    description:
      "Selects the extension: `builtin/ext-authz`, `builtin/lua` or `builtin/property-override`.",
  }),
  Required: bool({
    description:
      "If true, the proxy denies all traffic while the extension cannot be applied, and `builtin/ext-authz` denies traffic while its service is down. Default: false.",
  }),
  Arguments: map(any(), {
    description: "The extension's settings, which depend on its `Name`.",
  }),
  ConsulVersion: alias(
    text({
      description:
        "A Consul version constraint, such as `>= 1.16.0`. Only its syntax is checked; it has no effect.",
    }),
    "consul_version",
  ),
  EnvoyVersion: alias(
    text({
      description:
        "An Envoy version constraint, such as `>= 1.26.0`. Only its syntax is checked; it has no effect.",
    }),
    "envoy_version",
  ),
});
export type EnvoyExtension = Static<typeof EnvoyExtension>;

const BUILT_EXTENSIONS = ["builtin/ext-authz", "builtin/lua", "builtin/property-override"] as const;
export type BuiltExtension = (typeof BUILT_EXTENSIONS)[number];

/** Whether Rollcall has an Envoy extension. Consul has further ones, such as `builtin/wasm`. */
export const isBuiltExtension = (name: string): name is BuiltExtension =>
  (BUILT_EXTENSIONS as readonly string[]).includes(name);
