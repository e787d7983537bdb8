/** The config entries of ingress and terminating gateways. */
import { MESH_MEANINGS } from "../catalog/mesh-meanings.ts";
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
        "The name of the Envoy cluster for the SDS server. Define it in `envoy_extra_static_clusters_json` before Envoy starts.",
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
      "If true, the gateway serves TLS, using a certificate from the mesh CA unless another is configured. Default: false.",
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
  TLS: described("TLS settings for all of the gateway's listeners.", GatewayTlsConfig),
  Listeners: list(
    struct("IngressListener", {
      Port: int({
        description: "The port on which the gateway listens. Each listener needs its own port.",
      }),
      Protocol: text({
        description:
          "The listener's protocol: `tcp` (the default), `http`, `http2` or `grpc`. Its services must use the same protocol.",
      }),
      TLS: described(
        "This listener's TLS settings, which override the gateway's. They can't disable TLS if the gateway enables it.",
        later(pointer(GatewayTlsConfig)),
      ),
      Services: list(
        struct("IngressService", {
          Name: text({
            description:
              "The service name. On a non-`tcp` listener, `*` matches all services that use the listener's protocol.",
          }),
          Hosts: list(text(), {
            description:
              "The `Host` header values that route to this service. A name can start with `*.`. Default: `NAME.ingress.*`. Not allowed for `tcp`, or when the service name is `*`.",
          }),
          TLS: described(
            "Gives this service its own certificate. Requires `Hosts`.",
            later(pointer(ServiceTlsConfig)),
          ),
          ...HEADER_CHANGES,
          ...INGRESS_LIMITS,
          Meta: omitEmpty(
            map(text(), {
              description: "Arbitrary key/value pairs. Informational only.",
            }),
          ),
        }),
        {
          description:
            "The services that the listener forwards to. A `tcp` listener has exactly one; the others select a service by the `Host` header.",
        },
      ),
    }),
    {
      description:
        "The ports on which the gateway accepts traffic from outside the mesh, each with its services.",
    },
  ),
  Defaults: described(
    "Default limits for all of the gateway's services. Each service can override them.",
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
            "The name of the service in the catalog, or of a `Destination` in `service-defaults`. `*` matches all services.",
        }),
      ),
      CAFile: omitEmpty(text({ description: MESH_MEANINGS.CAFile })),
      CertFile: omitEmpty(text({ description: MESH_MEANINGS.CertFile })),
      KeyFile: omitEmpty(text({ description: MESH_MEANINGS.KeyFile })),
      SNI: omitEmpty(text({ description: MESH_MEANINGS.SNI })),
      DisableAutoHostRewrite: newest(
        bool({
          description:
            "If true, requests keep their `Host` header. By default, the gateway rewrites it if the instance's address is a hostname.",
        }),
      ),
    }),
    {
      description: "The external services that mesh services can reach through this gateway.",
    },
  ),
  ...ENTRY_TAIL,
});
export type TerminatingGateway = Static<typeof TerminatingGateway>;
