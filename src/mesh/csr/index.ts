/**
 * Names of services and agents in mesh certificates, and requests for such certificates. Agents
 * load it, so it has no library.
 */
export {
  createCertificateRequest,
  encodeNames,
  readCertificateRequest,
  toPem,
} from "./certificate-request.ts";
export type { AlternativeNames, CertificateRequest } from "./certificate-request.ts";
export { NO_SUPPORTED_KEY, readPrivateKey } from "./private-key.ts";
export { authorityUri, parseSpiffeId, spiffeUri, trustDomainOf } from "./spiffe-id.ts";
export type { SpiffeId } from "./spiffe-id.ts";
