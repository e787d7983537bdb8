/** Normalizes and validates `service-defaults`: how its proxies reach their upstreams. */
import { formatErrorList } from "../../errors/index.ts";
import type { ServiceDefaults, UpstreamConfig } from "../../model/index.ts";

export const normalizeDefaults = (entry: ServiceDefaults): ServiceDefaults => ({
  ...entry,
  Protocol: entry.Protocol.toLowerCase(),
  UpstreamConfig: entry.UpstreamConfig && {
    Defaults: entry.UpstreamConfig.Defaults && normalizeUpstream(entry.UpstreamConfig.Defaults),
    Overrides: entry.UpstreamConfig.Overrides?.map(normalizeUpstream) ?? null,
  },
});

const normalizeUpstream = (config: UpstreamConfig): UpstreamConfig => ({
  ...config,
  Protocol: config.Protocol.toLowerCase(),
  ConnectTimeoutMs: Math.max(0, config.ConnectTimeoutMs),
});

/** Each proxy of the service repeats the paths, and has a listener for each. */
const EXPOSED_PATHS_MAX = 256;

export function validateDefaults(entry: ServiceDefaults): string | undefined {
  if (entry.Name === "*")
    return "service-defaults name must be the name of a service, and not a wildcard";
  const ofMode = validateProxyMode(entry);
  if (ofMode !== undefined) return ofMode;
  if ((entry.Expose.Paths?.length ?? 0) > EXPOSED_PATHS_MAX) {
    return `Expose.Paths has more than ${EXPOSED_PATHS_MAX} elements`;
  }
  const { Overrides = null, Defaults = null } = entry.UpstreamConfig ?? {};
  const errors = (Overrides ?? []).flatMap((config) =>
    upstreamErrors(config, "override").map(
      (error) => `error in upstream override for ${config.Name}: ${error}`,
    ),
  );
  if (!isBalance(entry.BalanceInboundConnections))
    errors.unshift(
      `invalid value for balance_inbound_connections: ${entry.BalanceInboundConnections}`,
    );
  if (Defaults !== null) {
    const ofDefaults = upstreamErrors(Defaults, "defaults");
    errors.push(...ofDefaults.map((error) => `error in upstream defaults: ${error}`));
  }
  return errors.length === 0 ? undefined : formatErrorList(errors);
}

export function validateProxyMode({
  Mode,
  TransparentProxy,
  MutualTLSMode,
}: Pick<ServiceDefaults, "Mode" | "TransparentProxy" | "MutualTLSMode">): string | undefined {
  if (!["", "direct", "transparent"].includes(Mode)) return `Invalid Proxy Mode: "${Mode}"`;
  if (!["", "strict"].includes(MutualTLSMode)) {
    return `Invalid MutualTLSMode "${MutualTLSMode}". Must be one of "", "strict", or "permissive".`;
  }
  const port = TransparentProxy.OutboundListenerPort;
  return port >= 0 && port <= 65_535 ? undefined : `Invalid OutboundListenerPort: ${port}`;
}

const isBalance = (text: string): boolean => text === "" || text === "exact_balance";

function upstreamErrors(config: UpstreamConfig, use: "override" | "defaults"): readonly string[] {
  const { Name } = config;
  if (use === "defaults" && Name !== "") return ["Name must be empty"];
  if (use === "override" && Name === "") return ["Name is required"];
  if (Name === "*") return ["Wildcard name is not supported"];
  if (!isBalance(config.BalanceOutboundConnections))
    return [`invalid value for balance_outbound_connections: ${config.BalanceOutboundConnections}`];
  return limitErrors(config);
}

export function limitErrors({
  PassiveHealthCheck: check,
  Limits,
}: Pick<UpstreamConfig, "PassiveHealthCheck" | "Limits">): readonly string[] {
  const isPercentage = (value: number | null | undefined): boolean =>
    (value ?? 0) >= 0 && (value ?? 0) <= 100;
  const isNegative = (value: number | null | undefined): boolean => (value ?? 0) < 0;
  const rules: readonly (readonly [boolean, string])[] = [
    [isNegative(check?.Interval), "passive health check interval cannot be negative"],
    [
      !isPercentage(check?.EnforcingConsecutive5xx),
      "passive health check enforcing_consecutive_5xx must be a percentage between 0 and 100",
    ],
    [
      !isPercentage(check?.MaxEjectionPercent),
      "passive health check max_ejection_percent must be a percentage between 0 and 100",
    ],
    [
      isNegative(check?.BaseEjectionTime),
      "passive health check base_ejection_time cannot be negative",
    ],
    [isNegative(Limits?.MaxConnections), "max connections cannot be negative"],
    [isNegative(Limits?.MaxPendingRequests), "max pending requests cannot be negative"],
    [isNegative(Limits?.MaxConcurrentRequests), "max concurrent requests cannot be negative"],
  ];
  return rules.flatMap(([isBroken, text]) => (isBroken ? [text] : []));
}
