/** The meanings of the fields of nodes and service instances, which several records repeat. */

/** The fields of a node. */
export const NODE_MEANINGS = {
  ID: "The node's UUID. Empty if the node was registered without one.",
  Node: "The name of the node (the machine), which is unique in its datacenter.",
  Address:
    "The node's IP address or hostname. Also used for services that don't specify their own address.",
  Datacenter: "The name of the datacenter that the node belongs to.",
  TaggedAddresses:
    "Additional addresses for the node, keyed by a tag such as `lan` or `wan`. With `translate_wan_addrs`, clients in other datacenters get the `wan` address.",
  Meta: "Key/value metadata for the node. You can match on it with filters or the `node-meta` parameter.",
  Locality: "The region and zone where the node runs. Informational only.",
};

/** The fields of a service instance. */
export const SERVICE_MEANINGS = {
  Kind: "The instance's role: empty for an ordinary service, `connect-proxy` for a mesh proxy, or `mesh-gateway`, `ingress-gateway`, `terminating-gateway` or `api-gateway`.",
  ID: "The ID of the service instance, which is unique on its node. Default: the service name.",
  Service: "The service name, shared by all of its instances and used for lookups.",
  Tags: "Labels for the instance, such as `primary` or `v2`. Clients can filter by tag with the `tag` parameter or by looking up `TAG.NAME.service.consul`.",
  Address: "The instance's IP address or hostname. If empty, clients use the node's address.",
  TaggedAddresses:
    "Additional addresses for the instance, keyed by a tag such as `wan` or `lan_ipv6`. With `translate_wan_addrs`, clients in other datacenters get the `wan` address.",
  Meta: "Up to 64 key/value pairs describing the instance, such as its version. Keys can contain up to 128 letters, digits, hyphens and underscores, and values can be up to 512 bytes.",
  Port: "The port that the instance listens on. If `Ports` is set, this is the default port.",
  Ports:
    "Named ports for an instance that listens on more than one. Exactly one must be the default.",
  SocketPath:
    "The path of the Unix socket that the instance listens on, instead of an address and port.",
  Weights:
    "The instance's weights in DNS SRV records, which clients can use for weighted load balancing. Default: 1 for both.",
  EnableTagOverride:
    "If true, external tools can change the instance's tags in the catalog, and its agent adopts them. If false (the default), the agent restores its own tags.",
  Locality: "The region and zone where the instance runs. Informational only.",
  Proxy: "Settings for a mesh proxy or gateway. Ordinary services don't need them.",
  Connect:
    "How the service participates in the service mesh, which encrypts and authorizes connections between services.",
  Native:
    "If true, the service handles mesh certificates itself and doesn't need a proxy. Default: false.",
  Passing: "The instance's weight while all its checks pass, from 1 to 65535.",
  Warning:
    "The instance's weight while any of its service or node checks is in the warning state, from 0 to 65535.",
  DestinationType: "What `DestinationName` refers to: `service` (the default) or `prepared_query`.",
  UpstreamDatacenter:
    "The datacenter to look up the destination in. Default: the proxy's own datacenter.",
  ParsedFromCheck:
    "True if the agent added this path for an HTTP or gRPC check because `Checks` is set. Don't set it yourself.",
  ExposePaths:
    "The HTTP paths that the proxy serves without TLS or intentions, each on its own port.",
  Expose:
    "Exposes individual HTTP paths, such as health check and metrics endpoints, to clients outside the mesh.",
  Upstreams:
    "The services that this service calls. For each one, the proxy listens on a local port and forwards connections to a healthy instance.",
};
