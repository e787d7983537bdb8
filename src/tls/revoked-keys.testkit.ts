/** Changes that anyone can make to a certificate with an ECDSA key, without its issuer's key. */
import { X509Certificate } from "node:crypto";
import { AsnConvert } from "@peculiar/asn1-schema";
import { Certificate } from "@peculiar/asn1-x509";

const P256_ORDER = 0xffffffff00000000ffffffffffffffffbce6faada7179e84f3b9cac2fc632551n;

/** Returns the certificate with the other signature that is valid for it: (r, n - s). */
export function reencode(text: string): string {
  const certificate = AsnConvert.parse(new X509Certificate(text).raw, Certificate);
  const signature = Buffer.from(certificate.signatureValue);
  const r = signature.subarray(2, 4 + signature.readUInt8(3));
  const s = P256_ORDER - BigInt(`0x${signature.subarray(4 + r.length).toString("hex")}`);
  const digits = Buffer.from(s.toString(16).padStart(66, "0"), "hex");
  const other = digits.subarray(digits.findIndex((_, at) => digits.readUInt16BE(at) > 0x7f));
  const body = [...r, 2, other.length, ...other];
  certificate.signatureValue = Uint8Array.of(0x30, body.length, ...body).buffer;
  return new X509Certificate(Buffer.from(AsnConvert.serialize(certificate))).toString();
}

/** Returns the certificate with a kind of key that OpenSSL doesn't know. */
export function withUnknownKey(text: string): string {
  const certificate = AsnConvert.parse(new X509Certificate(text).raw, Certificate);
  certificate.tbsCertificate.subjectPublicKeyInfo.algorithm.algorithm = "1.2.3.4";
  return new X509Certificate(Buffer.from(AsnConvert.serialize(certificate))).toString();
}
