export {
  createAgentAuthority,
  createAgentCertificate,
  createAgentIntermediate,
} from "./agent-certificates.ts";
export type {
  AgentCertificateKind,
  AgentCertificateRequest,
  KeyPair,
} from "./agent-certificates.ts";
export {
  authorityName,
  createAuthorityKey,
  crossSignRoot,
  issueIntermediate,
  issueLeaf,
  issueRoot,
  readAuthorityCertificate,
  readRoot,
  readSigner,
} from "./mesh-certificates.ts";
export type { KeySettings, Signer } from "./mesh-certificates.ts";
