/** Keys, tokens that are signed with them, and an identity provider. */
import { createHmac, generateKeyPairSync, sign, type JsonWebKey } from "node:crypto";
import { createServer } from "node:http";
import type { Platform } from "../../platform/index.ts";

export const KEYS = {
  rsa: generateKeyPairSync("rsa", { modulusLength: 2048 }),
  otherRsa: generateKeyPairSync("rsa", { modulusLength: 2048 }),
  ec: generateKeyPairSync("ec", { namedCurve: "P-256" }),
  ed25519: generateKeyPairSync("ed25519"),
};
export type KeyName = keyof typeof KEYS;

export const pemOf = (name: KeyName): string =>
  KEYS[name].publicKey.export({ type: "spki", format: "pem" }).toString();
export const publicJwk = (name: KeyName, more: object = {}): JsonWebKey => ({
  ...KEYS[name].publicKey.export({ format: "jwk" }),
  ...more,
});

export interface JwtOptions {
  readonly alg?: string;
  readonly key?: KeyName;
  readonly header?: object;
}

/**
 * Returns a signed token. Two algorithms create forged ones: `none` has no signature, and `HS256`
 * uses the public key as the secret.
 */
export function signJwt(
  claims: unknown,
  { alg = "RS256", key = "rsa", header = {} }: JwtOptions = {},
): string {
  const encode = (value: unknown): string =>
    Buffer.from(JSON.stringify(value)).toString("base64url");
  const signed = `${encode({ alg, typ: "JWT", ...header })}.${encode(claims)}`;
  return `${signed}.${signatureOf(Buffer.from(signed), alg, key).toString("base64url")}`;
}

function signatureOf(signed: Buffer, alg: string, name: KeyName): Buffer {
  const key = KEYS[name].privateKey;
  if (alg === "none") return Buffer.alloc(0);
  if (alg === "HS256") return createHmac("sha256", pemOf(name)).update(signed).digest();
  if (alg === "EdDSA") return sign(null, signed, key);
  const hash = `sha${alg.slice(2)}`;
  if (alg.startsWith("ES")) return sign(hash, signed, { key, dsaEncoding: "ieee-p1363" });
  return sign(hash, signed, alg.startsWith("PS") ? { key, padding: 6, saltLength: -1 } : key);
}

/** An identity provider on 127.0.0.1:80 of a simulated network. */
export interface Provider {
  /** Responses by path: JSON, a status, or a function for either. `undefined`: no response. */
  readonly documents: Record<string, unknown>;
  /** Method and path, oldest first. */
  readonly requests: string[];
  /** The text after the status 200. */
  statusText: string;
}

export async function startProvider({ network }: Pick<Platform, "network">): Promise<Provider> {
  const provider: Provider = { documents: {}, requests: [], statusText: "OK" };
  const server = createServer((request, response) => {
    let body = "";
    request.on("data", (chunk: Buffer) => (body += chunk.toString()));
    request.on("end", () => {
      const { method = "", url = "", headers } = request;
      provider.requests.push(`${method} ${url}`);
      const found = provider.documents[url];
      const document: unknown = typeof found === "function" ? found(body, headers) : found;
      if (typeof document === "number") response.writeHead(document).end();
      else if (document !== undefined) {
        response.writeHead(200, provider.statusText).end(JSON.stringify(document));
      }
    });
  });
  await network.listen({ host: "127.0.0.1", port: 80 }, (stream) =>
    server.emit("connection", stream),
  );
  return provider;
}
