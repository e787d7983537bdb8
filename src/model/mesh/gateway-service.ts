/**
 * A service to which an ingress or terminating gateway leads (Consul HTTP API, "Catalog", "List
 * Services for Gateway").
 */
import { MESH_MEANINGS } from "./mesh-meanings.ts";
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
  Name: text({ description: "The name under which the service is registered in the catalog." }),
});

export const GatewayService = struct("GatewayService", {
  Gateway: described("The gateway whose config entry names the service.", ServiceName),
  Service: described("The service to which the gateway forwards connections.", ServiceName),
  GatewayKind: text({
    description: "The kind of the gateway, such as `ingress-gateway` or `terminating-gateway`.",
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
      description:
        "The host names by which an ingress gateway recognizes the HTTP requests for this service.",
    }),
  ),
  CAFile: omitEmpty(text({ description: MESH_MEANINGS.CAFile })),
  CertFile: omitEmpty(text({ description: MESH_MEANINGS.CertFile })),
  KeyFile: omitEmpty(text({ description: MESH_MEANINGS.KeyFile })),
  SNI: omitEmpty(text({ description: MESH_MEANINGS.SNI })),
  FromWildcard: omitEmpty(
    bool({
      description:
        "True if the config entry of the gateway includes the service with `*`, and not by its name.",
    }),
  ),
  ServiceKind: extension(
    omitEmpty(
      text({
        description:
          "Is `service` for a service in the catalog, `destination` for addresses outside the catalog that `service-defaults` defines, and empty if neither exists yet.",
      }),
    ),
  ),
  ...RAFT_INDEXES,
});
export type GatewayService = Static<typeof GatewayService>;
