export {
  AUTHORITY_DAYS,
  createAuthority,
  createIntermediate,
  issueCertificate,
  type CertificateRequest,
} from "./issue.ts";
