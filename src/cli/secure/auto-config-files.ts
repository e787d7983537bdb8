/**
 * The files with which the client agents of a datacenter join through `auto_config`.
 *
 *     server-1/auto-config.hcl      lets a server accept the JWTs, and has the public key
 *     auto-config/signing-key.pem   signs the JWTs; no agent gets it
 *     auto-config/agent.hcl         the configuration of the clients, without gossip key
 *     auto-config/tls/ca.pem        the authority with which they verify the servers
 *
 * Each datacenter has its own directory, such as `dc2-auto-config`, and its own key. So a JSON Web
 * Token (JWT) is valid in only one datacenter, and the directory is all that its issuer needs.
 */
import { createPrivateKey, createPublicKey, generateKeyPairSync, sign } from "node:crypto";
import type { KeyObject } from "node:crypto";
import { messageOf } from "../../errors/index.ts";
import { Failure } from "../base/command.ts";
import type { AgentDirectory } from "./directory/agent-directory.ts";
import { quote } from "./cluster-files.ts";

/** The name of the primary datacenter's directory. Others have their datacenter as a prefix. */
export const AUTO_CONFIG_DIRECTORY = "auto-config";
export const SIGNING_KEY_FILE = "signing-key.pem";
export const SERVER_FILE = "auto-config.hcl";

const AUDIENCE = "rollcall-auto-config";
/** ECDSA with the curve P-256 and SHA-256 (RFC 7518 §3.4). */
const ALGORITHM = "ES256";
const CURVE = "prime256v1";

/** Returns a new private key for JWTs, in PEM format. */
export function createSigningKey(): string {
  const { privateKey } = generateKeyPairSync("ec", { namedCurve: CURVE });
  return privateKey.export({ type: "pkcs8", format: "pem" }).toString();
}

/**
 * Parses the content of the file at `path`.
 *
 * @throws {Failure} unless it is a key like those of `createSigningKey`
 */
export function parseSigningKey(path: string, pem: string): KeyObject {
  try {
    const key = createPrivateKey(pem);
    if (key.asymmetricKeyDetails?.namedCurve === CURVE) return key;
  } catch (error) {
    throw new Failure(`Error reading ${path}: ${messageOf(error)}`);
  }
  throw new Failure(`Error reading ${path}: the key must use the P-256 elliptic curve`);
}

interface JwtContent {
  /** The name of the node, in lower case. */
  readonly node: string;
  /** The start of the validity, in milliseconds since 1970. */
  readonly nowMs: number;
  readonly ttlMs: number;
}

/** Returns a JWT that the servers with `authorizationConfig` accept for one node (RFC 7519). */
export function signJwt(key: KeyObject, { node, nowMs, ttlMs }: JwtContent): string {
  const iat = Math.floor(nowMs / 1000);
  const claims = { aud: AUDIENCE, sub: node, iat, exp: iat + Math.ceil(ttlMs / 1000) };
  const signed = [{ alg: ALGORITHM, typ: "JWT" }, claims]
    .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
    .join(".");
  const signature = sign("sha256", Buffer.from(signed), { key, dsaEncoding: "ieee-p1363" });
  return `${signed}.${signature.toString("base64url")}`;
}

/**
 * Returns the configuration with which servers accept the JWTs of a key.
 *
 * @param servers all servers of the datacenter
 */
export function authorizationConfig(key: KeyObject, servers: readonly AgentDirectory[]): string {
  const publicKey = createPublicKey(key).export({ type: "spki", format: "pem" }).toString();
  // A client with the name of a server would get a token that can change that server's node. The
  // number at the end may be any, so that the pattern also covers later servers.
  const patterns = servers.map(({ setting }) =>
    setting("node_name")
      .toLowerCase()
      .replaceAll(/[^\w-]/g, ".")
      .replace(/\d+$/, "[0-9]+"),
  );
  const isNoServer = `value.node not matches "^(${[...new Set(patterns)].join("|")})$"`;
  return `# Lets client agents join with a JWT from rollcall secure issue-jwt (docs/deploy/automatic-machines.md).
auto_config {
  authorization {
    enabled = true
    static {
      jwt_validation_pub_keys = [${quote(publicKey)}]
      jwt_supported_algs = [${quote(ALGORITHM)}]
      bound_audiences = [${quote(AUDIENCE)}]
      claim_mappings = { sub = "node" }
      claim_assertions = [
        # A JWT is valid only for the node it was issued to, and never for a server.
        "value.node == \\"\${node}\\"",
        ${quote(isNoServer)},
      ]
    }
  }
}
`;
}

/** Matches the lines of `secure init` whose settings a client gets from the servers instead. */
const RECEIVED_LINES =
  /^(# Each client also needs .*|(# Encrypts gossip\.\n)?encrypt *=.*\n?|(cert|key)_file *=.*)\n/gm;
/** Matches the keys of secrets that a machine must not have before the servers have accepted it. */
const SECRET_KEY =
  /\b(encrypt|key_file|agent|agent_recovery|agent_master|master|initial_management|replication)"?\s*[=:]/;

/**
 * Returns the configuration files of clients that use `auto_config`, by name. They have all other
 * settings of the usual clients, including the token `default`, which the servers do not send and
 * without which DNS finds no service.
 *
 * @param clients the files that the usual clients of the datacenter share
 * @param addresses the list of servers in HCL, or "" if another file has it
 * @throws {Failure} if an operator has added a secret to its files
 */
export function automaticClientFiles(
  clients: Pick<AgentDirectory, "path" | "files">,
  addresses: string,
): ReadonlyMap<string, string> {
  const files = new Map<string, string>();
  for (const [name, original] of clients.files) {
    const text = original.replaceAll(RECEIVED_LINES, "");
    const [, key] = SECRET_KEY.exec(text) ?? [];
    if (key !== undefined) {
      throw new Failure(
        `${clients.path}/${name} sets ${key}, which must not be copied to automatically provisioned machines. Remove it before running this command. Nothing was written.`,
      );
    }
    files.set(name, text);
  }

  const request = `# The servers send the certificate, the gossip key and the agent's token, in exchange for the JWT in node.hcl.
auto_config {
  enabled = true
${addresses === "" ? "" : `  server_addresses = ${addresses}\n`}}
`;
  return files.set("agent.hcl", `${request}\n${files.get("agent.hcl")}`);
}
