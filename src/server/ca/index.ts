/** The certificate authority of the service mesh. Loaded at its first use. */
export { requireValidProvider } from "./ca-providers.ts";
export { CertificateAuthority } from "./certificate-authority.ts";
export type { CertificateAuthorityOptions } from "./certificate-authority.ts";
