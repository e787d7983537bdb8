export {
  createAuthority,
  createIntermediate,
  issueCertificate,
  type CertificateRequest,
} from "./issue.ts";
export { authorityFlag, daysFlag, readDays } from "./flags.ts";
export {
  readCertificateDefaults,
  readKeyHolders,
  readTrusted,
  replaceKeys,
  type KeyHolder,
} from "./holders.ts";
export {
  authorityFiles,
  encodeIntermediate,
  findAuthority,
  INTERMEDIATE_FILE,
  readAuthority,
  readIntermediate,
  reissueAll,
} from "./issuers.ts";
export { recordInstalledKeys } from "./installed-keys.ts";
