/** Configures Envoys: translates the state of the service mesh into Envoy's resources, and serves them (xDS). */
export type { ResourceSet } from "./delta-stream.ts";
export { createAdsServer, type ProxySource, type ProxySubscriber } from "./ads-server.ts";
export { loadMessageTypes } from "./messages.ts";
export { nextGeneration, type Access, type Generation } from "./authorization.ts";
export { ingressResources } from "./ingress-gateway.ts";
export {
  differsOnlyInInstances,
  encodeEndpoints,
  encodeResources,
  encodeNextResources,
  sidecarResources,
  withoutCustomMessages,
} from "./proxy-resources.ts";
export type { Steps } from "./encode-in-steps.ts";
export { ENDPOINTS_MAX, omitLargeServices } from "./omit-large-services.ts";
export { translateWithinLimit, type Translate } from "./translate-within-limit.ts";
export { numberIn } from "./proxy-settings.ts";
export { terminatingResources } from "./terminating-gateway.ts";
export { meshGatewayResources } from "./mesh-gateway.ts";
export type {
  DialedService,
  GatewayDestination,
  IngressListener,
  LinkedService,
  ProxySnapshot,
  SourceIntention,
  UpstreamSnapshot,
} from "./proxy-snapshot.ts";
export { faultOfGatewayAddresses } from "./gateway-addresses.ts";
