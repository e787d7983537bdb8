/** The meanings of the fields of nodes and service instances, which several records repeat. */

/** The fields of a node. */
export const NODE_MEANINGS = {
  ID: "The UUID of the node. It is empty for a node that was registered without one.",
  Node: "The name of the node (the machine), which is unique in its datacenter.",
  Address:
    "The IP address or host name of the node. Services without an address of their own are reached at this address.",
  Datacenter: "The name of the datacenter that the node belongs to.",
  TaggedAddresses:
    "Further addresses of the node, by a tag such as `lan` or `wan`. With `translate_wan_addrs`, clients in other datacenters get the `wan` address.",
  Meta: "Pairs of keys and values that describe the node. The parameter `node-meta` and filters select nodes by them.",
  Locality: "The region and zone in which the node runs. They are only stored and returned.",
};

/** The fields of a service instance. */
export const SERVICE_MEANINGS = {
  Kind: "The role of the instance: empty for an ordinary service, `connect-proxy` for a proxy of the service mesh, or `mesh-gateway`, `ingress-gateway`, `terminating-gateway` or `api-gateway`.",
  ID: "The ID of the service instance, which is unique on its node. Default: the name of the service.",
  Service:
    "The name of the service, which all its instances share and by which clients look it up.",
  Tags: "Labels of the instance, such as `primary` or `v2`. Clients select instances by them, with the parameter `tag` or the DNS name `TAG.NAME.service.consul`.",
  Address:
    "The IP address or host name at which clients reach the instance. If it is empty, clients use the address of the node.",
  TaggedAddresses:
    "Further addresses of the instance, by a tag such as `wan` or `lan_ipv6`. With `translate_wan_addrs`, clients in other datacenters get the `wan` address.",
  Meta: "Pairs of keys and values that describe the instance, such as its version. There can be 64 pairs. A key has up to 128 letters, digits, `-` and `_`, and a value up to 512 bytes.",
  Port: "The port on which the instance listens. If the instance has `Ports`, this is the number of its default port.",
  Ports:
    "The named ports of an instance that listens on several. Exactly one of them is the default port.",
  SocketPath:
    "The path of the Unix socket on which the instance listens, in place of an address and a port.",
  Weights:
    "The weights that DNS SRV records give the instance, so that clients can send it a larger or smaller share of the requests. Default: 1 for both.",
  EnableTagOverride:
    "If true, other programs may change the tags of the instance in the catalog, and its agent adopts them. If false (the default), the agent restores its own tags.",
  Locality: "The region and zone in which the instance runs. They are only stored and returned.",
  Proxy:
    "The settings of a proxy or gateway of the service mesh. Ordinary services do not need them.",
  Connect:
    "Says how the service takes part in the service mesh, which encrypts and authorizes the connections between services.",
  Native:
    "If true, the service itself uses the certificates of the service mesh, and needs no proxy. Default: false.",
  Passing: "The weight of the instance while all its checks pass, from 1 to 65535.",
  Warning:
    "The weight of the instance while one of its checks, or one of its node, has a warning, from 0 to 65535.",
  DestinationType: "What `DestinationName` refers to: `service` (the default) or `prepared_query`.",
  UpstreamDatacenter:
    "The datacenter in which the proxy looks for instances of the destination. Default: the proxy's own datacenter.",
  ParsedFromCheck:
    "True if the agent added this path for an HTTP or gRPC check, because `Checks` is set. Do not set it yourself.",
  ExposePaths:
    "The HTTP paths of the service that the proxy serves without TLS and without intentions, each on a port of its own.",
  Expose:
    "Makes single HTTP paths of the service, such as those of health checks and metrics, reachable for clients outside the service mesh.",
  Upstreams:
    "The services that this service calls. For each one, the proxy listens on a local port, and forwards the connections to a healthy instance.",
};
