/** A service to which an ingress or terminating gateway leads (Consul HTTP API, "Catalog", "List Services for Gateway"). */
import { bool, int, list, omitEmpty, struct, text, type Static } from "./schema.ts";

const ServiceName = struct("ServiceName", { Name: text() });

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
  CreateIndex: int(),
  ModifyIndex: int(),
});
export type GatewayService = Static<typeof GatewayService>;
