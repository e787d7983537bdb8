/** A service to which an ingress or terminating gateway leads (Consul HTTP API, "Catalog", "List Services for Gateway"). */
import { bool, extension, int, list, omitEmpty, struct, text, type Static } from "./schema.ts";

export const ServiceName = struct("ServiceName", { Name: text() });

export const GatewayService = struct("GatewayService", {
  Gateway: ServiceName,
  Service: ServiceName,
  GatewayKind: text(),
  Port: omitEmpty(int()),
  Protocol: omitEmpty(text()),
  Hosts: omitEmpty(list(text())),
  CAFile: omitEmpty(text()),
  CertFile: omitEmpty(text()),
  KeyFile: omitEmpty(text()),
  SNI: omitEmpty(text()),
  FromWildcard: omitEmpty(bool({ description: "Whether the config entry names it with *" })),
  ServiceKind: extension(
    omitEmpty(text({ description: "service, destination, or empty if it is not known" })),
  ),
  CreateIndex: int(),
  ModifyIndex: int(),
});
export type GatewayService = Static<typeof GatewayService>;
