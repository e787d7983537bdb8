/** Finds access tokens for the APIs of Google Cloud, and reads the metadata of an instance. */
import { sign } from "node:crypto";
import {
  FORM,
  formBody,
  homePath,
  parseJson,
  readDefaultFile,
  readText,
  requestJson,
  requestMetadata,
  requiredAt,
  textAt,
  type Cloud,
} from "./cloud.ts";

const TOKEN_URL = "https://oauth2.googleapis.com/token";

/**
 * Returns an access token for the credentials in a file, GOOGLE_APPLICATION_CREDENTIALS or the file
 * of gcloud, or for the service account of the instance.
 */
export async function findGoogleToken(cloud: Cloud, scope: string, file = ""): Promise<string> {
  const path = file || cloud.platform.host.env("GOOGLE_APPLICATION_CREDENTIALS");
  const credentials = path
    ? parseJson(await readText(cloud, path), path)
    : await readGcloudCredentials(cloud);
  if (credentials !== undefined) {
    const body = formBody(grantFor(credentials, scope, cloud.platform.clock.wallMs()));
    const options = { method: "POST", url: TOKEN_URL, headers: FORM, body } as const;
    return requiredAt(await requestJson(cloud, options), "access_token");
  }
  const text = await readGceMetadata(cloud, "instance/service-accounts/default/token");
  return requiredAt(parseJson(text, "token of the instance"), "access_token");
}

/** Returns undefined unless the default file of gcloud is a readable JSON document. */
async function readGcloudCredentials(cloud: Cloud): Promise<unknown> {
  const { host } = cloud.platform;
  const usual =
    host.os === "windows" ? `${host.env("APPDATA")}/gcloud` : homePath(cloud, ".config/gcloud");
  const directory = host.env("CLOUDSDK_CONFIG") || usual;
  const path = directory && `${directory}/application_default_credentials.json`;
  try {
    return JSON.parse((await readDefaultFile(cloud, path)) ?? "");
  } catch {
    return undefined;
  }
}

/**
 * Returns the request for an access token: of a service account with a signed assertion (RFC 7523),
 * or of a gcloud user.
 */
function grantFor(credentials: unknown, scope: string, wallMs: number): Record<string, string> {
  const universe = textAt(credentials, "universe_domain");
  if (universe !== "" && universe !== "googleapis.com") {
    throw new Error(`credentials with the universe_domain ${universe} are not supported`);
  }
  const type = textAt(credentials, "type");
  if (type === "authorized_user") {
    return {
      grant_type: "refresh_token",
      client_id: requiredAt(credentials, "client_id"),
      client_secret: requiredAt(credentials, "client_secret"),
      refresh_token: requiredAt(credentials, "refresh_token"),
    };
  }
  if (type !== "service_account") {
    throw new Error(`credentials of type ${JSON.stringify(type)} are not supported`);
  }
  const iat = Math.floor(wallMs / 1000);
  const claims = {
    iss: requiredAt(credentials, "client_email"),
    scope,
    aud: TOKEN_URL,
    iat,
    exp: iat + 3600,
  };
  const unsigned = [{ alg: "RS256", typ: "JWT" }, claims]
    .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
    .join(".");
  const key = requiredAt(credentials, "private_key");
  const signature = sign("sha256", Buffer.from(unsigned), key).toString("base64url");
  return {
    grant_type: "urn:ietf:params:oauth:grant-type:jwt-bearer",
    assertion: `${unsigned}.${signature}`,
  };
}

export function readGceMetadata(cloud: Cloud, path: string): Promise<string> {
  const host = cloud.platform.host.env("GCE_METADATA_HOST") || "metadata.google.internal";
  return requestMetadata(cloud, {
    url: `http://${host}/computeMetadata/v1/${path}`,
    headers: { "metadata-flavor": ["Google"] },
  });
}
