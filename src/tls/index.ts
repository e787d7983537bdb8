export { startHandshake, type Handshake } from "./handshakes.ts";
export { loadTls, TlsConfigurator, tlsWarnings } from "./tls-configurator.ts";
export { CertificateMonitor, certificatesOf } from "./certificate-monitor.ts";
export {
  logCertificateFaults,
  tryCertificates,
  type CertificateFault,
} from "./try-certificates.ts";
export { publicKeyId } from "./revoked-keys.ts";
export type { AutoCertificate } from "./auto-certificate.ts";
export {
  parseValidity,
  readTlsFiles,
  type CertificateInfo,
  type LoadedTls,
  type TlsFiles,
} from "./tls-files.ts";
