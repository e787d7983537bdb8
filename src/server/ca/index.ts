/** The built-in certificate authority of the service mesh. Loaded at its first use. */
export { validateCaSettings } from "./ca-settings.ts";
export { CertificateAuthority } from "./certificate-authority.ts";
export type { CertificateAuthorityOptions } from "./certificate-authority.ts";
