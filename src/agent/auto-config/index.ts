/**
 * Certificates and settings that client agents get from the servers. Loaded only if the
 * configuration asks for them.
 */
export type { CertificateRenewal } from "./certificate-renewal.ts";
export { startAutoConfig, type AutoConfig } from "./auto-config.ts";
export { startAutoEncrypt } from "./auto-encrypt.ts";
export type { NewClientOptions } from "./call-any-server.ts";
