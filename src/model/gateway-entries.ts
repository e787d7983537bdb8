/** The config entries of ingress and terminating gateways. */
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
  int,
  list,
  map,
  omitEmpty,
  pointer,
  struct,
  text,
  uint32,
  type Static,
} from "./schema.ts";

export const SdsConfig = struct("GatewayTLSSDSConfig", {
  ClusterName: omitEmpty(text()),
  CertResource: omitEmpty(text()),
});

export const GatewayTlsConfig = struct("GatewayTLSConfig", {
  Enabled: bool(),
  SDS: later(pointer(SdsConfig)),
  TLSMinVersion: later(text({ description: "TLSv1_0 to TLSv1_3, or TLS_AUTO" })),
  TLSMaxVersion: later(text()),
  CipherSuites: later(list(text(), { description: "Up to TLS 1.2" })),
});
export type GatewayTlsConfig = Static<typeof GatewayTlsConfig>;

export const ServiceTlsConfig = struct("GatewayServiceTLSConfig", {
  SDS: omitEmpty(pointer(SdsConfig)),
});

const INGRESS_LIMITS = {
  MaxConnections: later(uint32(int())),
  MaxPendingRequests: later(uint32(int())),
  MaxConcurrentRequests: later(uint32(int())),
  PassiveHealthCheck: later(pointer(PassiveHealthCheck)),
};
/** Limits of an ingress gateway for a service. 0: that of `Defaults`, or of Envoy. */
const IngressLimits = struct("IngressServiceConfig", {
  ...INGRESS_LIMITS,
  MaxConnections: uint32(int()),
  MaxPendingRequests: uint32(int()),
  MaxConcurrentRequests: uint32(int()),
});
export type IngressLimits = Static<typeof IngressLimits>;

export const IngressGateway = struct("IngressGatewayConfigEntry", {
  ...ENTRY_HEAD,
  TLS: GatewayTlsConfig,
  Listeners: list(
    struct("IngressListener", {
      Port: int(),
      Protocol: text(),
      TLS: later(pointer(GatewayTlsConfig)),
      Services: list(
        struct("IngressService", {
          Name: text(),
          Hosts: list(text()),
          TLS: later(pointer(ServiceTlsConfig)),
          ...HEADER_CHANGES,
          ...INGRESS_LIMITS,
          Meta: omitEmpty(map(text())),
        }),
      ),
    }),
  ),
  Defaults: later(pointer(IngressLimits)),
  ...ENTRY_TAIL,
});
export type IngressGateway = Static<typeof IngressGateway>;

export const TerminatingGateway = struct("TerminatingGatewayConfigEntry", {
  ...ENTRY_HEAD,
  Services: list(
    struct("LinkedService", {
      Name: omitEmpty(text()),
      CAFile: omitEmpty(text()),
      CertFile: omitEmpty(text()),
      KeyFile: omitEmpty(text()),
      SNI: omitEmpty(text()),
      DisableAutoHostRewrite: newest(
        bool({ description: "Whether requests to a host name keep their Host header" }),
      ),
    }),
  ),
  ...ENTRY_TAIL,
});
export type TerminatingGateway = Static<typeof TerminatingGateway>;
