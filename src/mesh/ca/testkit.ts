/** Signs certificates without the checks of the commands, as the holder of a stolen key could. */
import { createPrivateKey, generateKeyPairSync, X509Certificate } from "node:crypto";
import type { KeyPair } from "./agent-certificates.ts";
import {
  COMMON_NAME,
  issueCertificate,
  readAuthority,
  type CertificateContent,
} from "./certificate.ts";

export type Forgery = Partial<CertificateContent> & { readonly commonName?: string };

/** Returns a certificate with its chain, which is valid for as long as its issuer. */
export function forgeCertificate(issuer: KeyPair, forgery: Forgery): KeyPair {
  const { publicKey, privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const parent = new X509Certificate(issuer.certificate);
  const { notBeforeMs, notAfterMs } = readAuthority(parent);
  const content: CertificateContent = {
    serialNumber: Uint8Array.of(1),
    subject: [[COMMON_NAME, forgery.commonName ?? "forged"]],
    publicKey,
    notBeforeMs,
    notAfterMs,
    isAuthority: false,
    keyUsage: ["digitalSignature", "keyCertSign"],
    ...forgery,
  };
  const signer = { certificate: parent, privateKey: createPrivateKey(issuer.privateKey) };
  return {
    certificate: issueCertificate(content, signer) + issuer.certificate,
    privateKey: privateKey.export({ type: "sec1", format: "pem" }).toString(),
  };
}
