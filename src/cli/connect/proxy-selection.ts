/** The registered proxy that `connect envoy` and `connect proxy` run. */
import type { CommandContext } from "../base/command.ts";

interface ProxySelection {
  readonly proxyId: string;
  /** The ID of the service whose sidecar is run. Empty if `proxyId` is set. */
  readonly sidecarFor: string;
}

/** Reads `-proxy-id` and `-sidecar-for`, or without both the environment. */
export function readProxySelection({ flags, platform }: CommandContext): ProxySelection {
  const isGiven = flags.has("proxy-id") || flags.has("sidecar-for");
  const setting = (flag: string, variable: string): string =>
    isGiven ? flags.text(flag) : (platform.host.env(variable) ?? "");
  const proxyId = setting("proxy-id", "CONNECT_PROXY_ID");
  const sidecarFor = proxyId === "" ? setting("sidecar-for", "CONNECT_SIDECAR_FOR") : "";
  return { proxyId, sidecarFor };
}
