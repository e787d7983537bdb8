import { AsnConvert } from "@peculiar/asn1-schema";
import * as x509 from "@peculiar/asn1-x509";
import { generateKeyPairSync, X509Certificate } from "node:crypto";
import { expect, test, vi } from "vitest";
import { COMMON_NAME, issueCertificate, type CertificateContent } from "./certificate.ts";

const { publicKey, privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
const YEAR_2050_MS = 2_524_608_000_000;
const CONTENT: CertificateContent = {
  serialNumber: Uint8Array.of(0, 0x80),
  subject: [[COMMON_NAME, "Zürich"]],
  publicKey,
  notBeforeMs: YEAR_2050_MS - 100,
  notAfterMs: YEAR_2050_MS,
  isAuthority: true,
  pathLength: 0,
  keyUsage: ["digitalSignature", "keyCertSign"],
  extendedKeyUsage: ["clientAuth"],
  dnsNames: ["a.example"],
  ipAddresses: ["127.0.0.1", "::1"],
  uris: ["spiffe://a.example"],
  permittedNames: { uris: ["a.example"] },
  excludedNames: { dnsNames: ["b.example"] },
};
const issue = (content: Partial<CertificateContent>, certificate?: X509Certificate) =>
  new X509Certificate(issueCertificate({ ...CONTENT, ...content }, { certificate, privateKey }));

test("OpenSSL and the ASN.1 library read what a certificate was given", () => {
  const certificate = issue({});
  expect(certificate.verify(publicKey)).toBe(true);
  expect(certificate).toMatchObject({
    ca: true,
    serialNumber: "80",
    subject: "CN=Zürich",
    validFrom: "Dec 31 23:59:59 2049 GMT",
    validTo: "Jan  1 00:00:00 2050 GMT",
    keyUsage: [x509.id_kp_clientAuth],
    subjectAltName:
      "DNS:a.example, IP Address:127.0.0.1, IP Address:0:0:0:0:0:0:0:1, URI:spiffe://a.example",
  });
  const { extensions } = AsnConvert.parse(certificate.raw, x509.Certificate).tbsCertificate;
  const read = <T>(id: string, type: new () => T): T =>
    AsnConvert.parse(extensions?.find(({ extnID }) => extnID === id)?.extnValue as never, type);
  expect(read(x509.id_ce_keyUsage, x509.KeyUsage).toJSON()).toEqual([
    "digitalSignature",
    "keyCertSign",
  ]);
  expect(read(x509.id_ce_basicConstraints, x509.BasicConstraints).pathLenConstraint).toBe(0);
  expect(read(x509.id_ce_nameConstraints, x509.NameConstraints)).toMatchObject({
    permittedSubtrees: [{ base: { uniformResourceIdentifier: "a.example" } }],
    excludedSubtrees: [{ base: { dNSName: "b.example" } }],
  });
});

test("reads an authority only for its first certificate", () => {
  const authority = issue({});
  issue({}, authority);
  using parse = vi.spyOn(AsnConvert, "parse");
  expect(issue({ subject: [] }, authority).issuer).toBe("CN=Zürich");
  expect(parse).not.toHaveBeenCalled();
});

test("refuses an end that a certificate cannot have", () => {
  expect(() => issue({ notAfterMs: 200 * YEAR_2050_MS })).toThrow("by the year 9999");
});
