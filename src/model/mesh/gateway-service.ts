/**
 * A service to which an ingress or terminating gateway leads (Consul HTTP API, "Catalog", "List
 * Services for Gateway").
 */
import { MESH_MEANINGS } from "../catalog/mesh-meanings.ts";
import { RAFT_INDEXES } from "../schema/common-meanings.ts";
import {
  bool,
  described,
  extension,
  int,
  list,
  omitEmpty,
  struct,
  text,
  type Static,
} from "../schema/schema.ts";

export const ServiceName = struct("ServiceName", {
  Name: text({ description: "The service's name in the catalog." }),
});

export const GatewayService = struct("GatewayService", {
  Gateway: described("The gateway whose config entry lists the service.", ServiceName),
  Service: described("The service to which the gateway forwards connections.", ServiceName),
  GatewayKind: text({
    description: "The kind of gateway, such as `ingress-gateway` or `terminating-gateway`.",
  }),
  Port: omitEmpty(
    int({ description: "The port on which an ingress gateway listens for this service." }),
  ),
  Protocol: omitEmpty(
    text({
      description:
        "The protocol of the ingress gateway's listener: `tcp`, `http`, `http2` or `grpc`.",
    }),
  ),
  Hosts: omitEmpty(
    list(text(), {
      description: "The hostnames that an ingress gateway routes to this service.",
    }),
  ),
  CAFile: omitEmpty(text({ description: MESH_MEANINGS.CAFile })),
  CertFile: omitEmpty(text({ description: MESH_MEANINGS.CertFile })),
  KeyFile: omitEmpty(text({ description: MESH_MEANINGS.KeyFile })),
  SNI: omitEmpty(text({ description: MESH_MEANINGS.SNI })),
  FromWildcard: omitEmpty(
    bool({
      description:
        "True if the gateway's config entry matches the service with `*` rather than by name.",
    }),
  ),
  ServiceKind: extension(
    omitEmpty(
      text({
        description:
          "`service` for a service in the catalog, `destination` for addresses outside the catalog defined in `service-defaults`, or empty if neither exists yet.",
      }),
    ),
  ),
  ...RAFT_INDEXES,
});
export type GatewayService = Static<typeof GatewayService>;
