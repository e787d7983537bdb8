/** The config entries of ingress and terminating gateways. */
import { MESH_MEANINGS } from "./mesh-meanings.ts";
import {
  ENTRY_HEAD,
  ENTRY_TAIL,
  HEADER_CHANGES,
  later,
  newest,
  PassiveHealthCheck,
} from "./entry-fields.ts";
import {
  bool,
  described,
  int,
  list,
  map,
  omitEmpty,
  pointer,
  struct,
  text,
  uint32,
  type Static,
} from "../schema/schema.ts";

export const SdsConfig = struct("GatewayTLSSDSConfig", {
  ClusterName: omitEmpty(
    text({
      description:
        "The name of the Envoy cluster that leads to the SDS server. Define it in `envoy_extra_static_clusters_json` before Envoy starts.",
    }),
  ),
  CertResource: omitEmpty(
    text({
      description: "The name of the certificate that the gateway requests from the SDS server.",
    }),
  ),
});

export const GatewayTlsConfig = struct("GatewayTLSConfig", {
  Enabled: bool({
    description:
      "If true, the gateway serves TLS, with a certificate from the certificate authority of the mesh unless it has another one. Default: false.",
  }),
  SDS: described(MESH_MEANINGS.SDS, later(pointer(SdsConfig))),
  TLSMinVersion: later(text({ description: MESH_MEANINGS.TLSMinVersion })),
  TLSMaxVersion: later(text({ description: MESH_MEANINGS.TLSMaxVersion })),
  CipherSuites: later(list(text(), { description: MESH_MEANINGS.CipherSuites })),
});
export type GatewayTlsConfig = Static<typeof GatewayTlsConfig>;

export const ServiceTlsConfig = struct("GatewayServiceTLSConfig", {
  SDS: described(MESH_MEANINGS.SDS, omitEmpty(pointer(SdsConfig))),
});

const INGRESS_LIMITS = {
  MaxConnections: later(uint32(int({ description: MESH_MEANINGS.MaxConnections }))),
  MaxPendingRequests: later(uint32(int({ description: MESH_MEANINGS.MaxPendingRequests }))),
  MaxConcurrentRequests: later(uint32(int({ description: MESH_MEANINGS.MaxConcurrentRequests }))),
  PassiveHealthCheck: described(
    MESH_MEANINGS.PassiveHealthCheck,
    later(pointer(PassiveHealthCheck)),
  ),
};
/** Limits of an ingress gateway for a service. 0: that of `Defaults`, or of Envoy. */
const IngressLimits = struct("IngressServiceConfig", {
  ...INGRESS_LIMITS,
  MaxConnections: uint32(int({ description: MESH_MEANINGS.MaxConnections })),
  MaxPendingRequests: uint32(int({ description: MESH_MEANINGS.MaxPendingRequests })),
  MaxConcurrentRequests: uint32(int({ description: MESH_MEANINGS.MaxConcurrentRequests })),
});
export type IngressLimits = Static<typeof IngressLimits>;

export const IngressGateway = struct("IngressGatewayConfigEntry", {
  ...ENTRY_HEAD,
  TLS: described("The TLS settings for all listeners of the gateway.", GatewayTlsConfig),
  Listeners: list(
    struct("IngressListener", {
      Port: int({
        description: "The port on which the gateway listens. Each listener needs another port.",
      }),
      Protocol: text({
        description:
          "The protocol of the listener: `tcp` (the default), `http`, `http2` or `grpc`. Its services must have the same protocol.",
      }),
      TLS: described(
        "The TLS settings of this listener, which override those of the gateway. They cannot disable TLS if the gateway enables it.",
        later(pointer(GatewayTlsConfig)),
      ),
      Services: list(
        struct("IngressService", {
          Name: text({
            description:
              "The name of the service. On a listener that is not `tcp`, `*` stands for all services with the protocol of the listener.",
          }),
          Hosts: list(text(), {
            description:
              "The values of the `Host` header that select this service. A name can start with `*.`. Default: `NAME.ingress.*`. Not allowed for `tcp`, or with the name `*`.",
          }),
          TLS: described(
            "Gives this service a certificate of its own. The service then needs `Hosts`.",
            later(pointer(ServiceTlsConfig)),
          ),
          ...HEADER_CHANGES,
          ...INGRESS_LIMITS,
          Meta: omitEmpty(
            map(text(), {
              description: "Pairs of keys and values for your own use. They are only stored.",
            }),
          ),
        }),
        {
          description:
            "The services to which the listener forwards. A `tcp` listener has exactly one; the others select a service by the `Host` header.",
        },
      ),
    }),
    {
      description:
        "The ports on which the gateway accepts traffic from outside the mesh, each with its services.",
    },
  ),
  Defaults: described(
    "The limits for all services of the gateway. A service can override each of them.",
    later(pointer(IngressLimits)),
  ),
  ...ENTRY_TAIL,
});
export type IngressGateway = Static<typeof IngressGateway>;

export const TerminatingGateway = struct("TerminatingGatewayConfigEntry", {
  ...ENTRY_HEAD,
  Services: list(
    struct("LinkedService", {
      Name: omitEmpty(
        text({
          description:
            "The name of the service in the catalog, or of a `Destination` in `service-defaults`. `*` stands for all services.",
        }),
      ),
      CAFile: omitEmpty(text({ description: MESH_MEANINGS.CAFile })),
      CertFile: omitEmpty(text({ description: MESH_MEANINGS.CertFile })),
      KeyFile: omitEmpty(text({ description: MESH_MEANINGS.KeyFile })),
      SNI: omitEmpty(text({ description: MESH_MEANINGS.SNI })),
      DisableAutoHostRewrite: newest(
        bool({
          description:
            "If true, requests keep their `Host` header. By default, the gateway replaces it if the address of the instance is a host name.",
        }),
      ),
    }),
    {
      description:
        "The services outside the mesh that the services of the mesh reach through this gateway.",
    },
  ),
  ...ENTRY_TAIL,
});
export type TerminatingGateway = Static<typeof TerminatingGateway>;
