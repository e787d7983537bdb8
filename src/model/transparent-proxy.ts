/** Transparent proxies and the virtual IPs at which they reach services (Consul docs: "Transparent Proxy"). */
import type { ConnectProxyConfig, NodeService } from "./catalog.ts";

/** The tagged address of a service's virtual IP. The leader adds it to each instance in the mesh. */
export const VIRTUAL_IP_TAG = "consul-virtual";

export const virtualIpOf = ({ TaggedAddresses }: NodeService): string | undefined =>
  TaggedAddresses?.[VIRTUAL_IP_TAG]?.Address;

/** Whether the text is an IPv4 address in 240.0.0.0/4. */
export const isVirtualIp = (address: string): boolean =>
  /^2(4\d|5[0-5])(\.\d{1,3}){3}$/.test(address);

export const DEFAULT_OUTBOUND_PORT = 15_001;

export interface TransparentSettings {
  /** The port to which the connections of the service are redirected. 0: the default. */
  readonly OutboundListenerPort: number;
  /** Whether clients can connect to the address of a single instance. */
  readonly DialedDirectly: boolean;
}

/** Reads the block of a registration, whose names are in CamelCase or snake_case. Ignores invalid values. */
export function transparentSettings({
  TransparentProxy,
}: Pick<ConnectProxyConfig, "TransparentProxy">): TransparentSettings {
  const values = new Map(
    Object.entries(TransparentProxy ?? {}).map(([key, value]) => [
      key.toLowerCase().replaceAll("_", ""),
      value,
    ]),
  );
  const port = Number(values.get("outboundlistenerport"));
  return {
    OutboundListenerPort: Number.isInteger(port) && port > 0 && port <= 65_535 ? port : 0,
    DialedDirectly: values.get("dialeddirectly") === true,
  };
}
