/** Settings of a proxy that replace those of config entries in its discovery chains. */
import { duration, MeshGatewayConfig, struct, structHash, text } from "../../model/index.ts";

export interface ChainOverrides {
  readonly protocol?: string;
  /** Nanoseconds. */
  readonly connectTimeout?: number;
  readonly meshGatewayMode?: string;
}

const Customization = struct("", {
  OverrideMeshGateway: MeshGatewayConfig,
  OverrideProtocol: text(),
  OverrideConnectTimeout: duration(),
});

/**
 * Returns eight hexadecimal digits, or "" without overrides. Names of clusters in Envoy begin with it, so that chains of one
 * service with different overrides do not share them.
 */
export function customizationHash(overrides: ChainOverrides): string {
  const { protocol = "", connectTimeout = 0, meshGatewayMode = "" } = overrides;
  if (protocol === "" && connectTimeout === 0 && meshGatewayMode === "") return "";
  const hash = structHash(Customization, {
    OverrideMeshGateway: { Mode: meshGatewayMode },
    OverrideProtocol: protocol,
    OverrideConnectTimeout: connectTimeout,
  });
  return hash.toString(16).slice(0, 8);
}
