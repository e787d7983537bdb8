/**
 * Finds AWS credentials in this order: arguments, environment, profile, web identity (service
 * accounts of EKS), container (ECS and EKS Pod Identity), instance role. The first source that is
 * configured decides. If it is incomplete or fails, a later one would be another identity.
 */
import { parseTime, wallMsOf } from "../../encoding/go/index.ts";
import { messageOf } from "../../errors/index.ts";
import type { Arguments } from "./arguments.ts";
import { openInstanceMetadata } from "./aws-metadata.ts";
import { awsEndpoint, profileIn, readSharedFile, type Aws, type Section } from "./aws-settings.ts";
import { signAwsRequest, type AwsCredentials } from "./aws-signature.ts";
import {
  FORM,
  formBody,
  homePath,
  parseJson,
  readText,
  request,
  requestMetadata,
  requiredAt,
  textAt,
} from "./cloud.ts";
import { elementsAt, parseXml, xmlText } from "./xml.ts";

export interface ExpiringCredentials extends AwsCredentials {
  /** The end of their validity, in milliseconds since 1970; Infinity if it is unknown. */
  readonly expiresAtMs: number;
}
type Found = ExpiringCredentials | undefined;
type Lookup = (name: string) => string | undefined;

/**
 * Returns the credentials of the first source that is configured.
 *
 * @throws {Error} if that source provides none
 */
export async function findAwsCredentials(
  aws: Aws,
  args: Arguments,
  region: string,
): Promise<ExpiringCredentials> {
  return (
    keysIn((name) => args.get(name), "access_key_id", "secret_access_key", "session_token") ??
    fromEnvironment(aws) ??
    (await fromProfile(aws, region)) ??
    (await fromWebIdentity(aws, region)) ??
    (await fromContainer(aws)) ??
    (await fromInstanceRole(aws))
  );
}

/**
 * Returns two settings that belong together, or undefined if neither is set.
 *
 * @throws {Error} if only one is set
 */
function pairIn(get: Lookup, first: string, second: string): readonly [string, string] | undefined {
  const [a, b] = [get(first), get(second)];
  if (a && b) return [a, b];
  if (!a && !b) return undefined;
  throw new Error(`${a ? first : second} is set, but ${a ? second : first} is missing`);
}

function keysIn(get: Lookup, id: string, secret: string, token: string): Found {
  const pair = pairIn(get, id, secret);
  if (pair === undefined) return undefined;
  const [accessKeyId, secretAccessKey] = pair;
  return { accessKeyId, secretAccessKey, sessionToken: get(token) ?? "", expiresAtMs: Infinity };
}

/** The older names of variables, which Consul accepts too. */
const OLDER_NAMES: Readonly<Record<string, string>> = {
  AWS_ACCESS_KEY_ID: "AWS_ACCESS_KEY",
  AWS_SECRET_ACCESS_KEY: "AWS_SECRET_KEY",
};

function fromEnvironment({ platform: { host } }: Aws): Found {
  const get: Lookup = (name) => host.env(name) || host.env(OLDER_NAMES[name] ?? name);
  return keysIn(get, "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN");
}

/** The settings of a profile that need another program or a person. */
const UNSUPPORTED = ["credential_process", "login_session", "sso_session", "sso_start_url"];

/** Returns undefined only if the user has chosen no profile, and the default has no credentials. */
async function fromProfile(aws: Aws, region: string): Promise<Found> {
  const { host } = aws.platform;
  const namedPath = host.env("AWS_SHARED_CREDENTIALS_FILE");
  const file = await readSharedFile(aws, "credentials", namedPath);

  /** @param users the profiles that have led to this one through `source_profile` */
  const resolve = async (name: string, users: readonly string[]): Promise<Found> => {
    const profile: Section = new Map([...profileIn(aws, name), ...(file.get(name) ?? [])]);
    const get: Lookup = (key) => profile.get(key);
    const keys = keysIn(get, "aws_access_key_id", "aws_secret_access_key", "aws_session_token");
    // The keys of a source profile take precedence over its role, so a profile can name itself.
    if (keys !== undefined && (users.length > 0 || !profile.has("role_arn"))) return keys;

    const fail = (problem: string) => new Error(`AWS profile "${name}": ${problem}`);
    const unsupported = UNSUPPORTED.find((key) => profile.has(key));
    if (unsupported !== undefined) throw fail(`${unsupported} is not supported`);
    if (users.includes(name)) throw fail("source_profile forms a cycle");
    const [tokenFile, source] = [get("web_identity_token_file"), get("source_profile")];
    if (!profile.has("role_arn")) {
      if (tokenFile ?? source) throw fail("role_arn is missing");
      if (name === "default" && users.length === 0) return undefined;
      // The default file was skipped if it is unreadable, which is then the better explanation.
      const path = namedPath || homePath(aws, ".aws/credentials");
      const reason = path && (await readText(aws, path).then(() => "", messageOf));
      throw new Error(`AWS profile "${name}" has no credentials${reason ? `: ${reason}` : ""}`);
    }

    if (profile.has("mfa_serial")) throw fail("mfa_serial is not supported");
    if (tokenFile !== undefined) return assumeRole(aws, region, profile, { tokenFile });
    const credentials =
      source === undefined
        ? (keys ?? (await CREDENTIAL_SOURCES.get(get("credential_source") ?? "")?.(aws)))
        : await resolve(source, [...users, name]);
    if (credentials !== undefined) return assumeRole(aws, region, profile, { credentials });
    throw fail("role_arn needs source_profile, or a credential_source that has credentials");
  };
  return resolve(aws.profile, []);
}

const CREDENTIAL_SOURCES = new Map<string, (aws: Aws) => Found | Promise<Found>>([
  ["Environment", fromEnvironment],
  ["EcsContainer", fromContainer],
  ["Ec2InstanceMetadata", fromInstanceRole],
]);

async function fromWebIdentity(aws: Aws, region: string): Promise<Found> {
  const get: Lookup = (name) => aws.platform.host.env(name);
  const pair = pairIn(get, "AWS_ROLE_ARN", "AWS_WEB_IDENTITY_TOKEN_FILE");
  if (pair === undefined) return undefined;
  const role = new Map([
    ["role_arn", pair[0]],
    ["role_session_name", get("AWS_ROLE_SESSION_NAME") ?? ""],
  ]);
  return assumeRole(aws, region, role, { tokenFile: pair[1] });
}

/**
 * Exchanges other credentials or a web identity for those of a role (AWS STS: `AssumeRole`,
 * `AssumeRoleWithWebIdentity`).
 *
 * @param role the settings of the role, as in a profile
 */
async function assumeRole(
  aws: Aws,
  region: string,
  role: Section,
  {
    credentials,
    tokenFile,
  }: { readonly credentials?: AwsCredentials; readonly tokenFile?: string },
): Promise<ExpiringCredentials> {
  const Action = tokenFile === undefined ? "AssumeRole" : "AssumeRoleWithWebIdentity";
  const body = formBody({
    Action,
    Version: "2011-06-15",
    RoleArn: role.get("role_arn"),
    RoleSessionName: role.get("role_session_name") || "rollcall",
    DurationSeconds: role.get("duration_seconds"),
    ExternalId: credentials && role.get("external_id"),
    WebIdentityToken: tokenFile && (await readText(aws, tokenFile)).trim(),
  });
  const url = `${awsEndpoint(aws, "sts", region)}/`;
  const [method, [form]] = ["POST" as const, FORM["content-type"]];
  const headers =
    credentials === undefined
      ? { ...FORM, accept: ["*/*"] }
      : await signAwsRequest(
          aws.platform.clock,
          { method, url, headers: { "content-type": form, accept: "*/*" }, body },
          { region, service: "sts", credentials },
        );
  const response = parseXml((await request(aws, { method, url, headers, body })).body);

  const [found = ""] = elementsAt(response, `${Action}Response/${Action}Result/Credentials`);
  const get = (name: string): string => xmlText(found, name);
  const keys = keysIn(get, "AccessKeyId", "SecretAccessKey", "SessionToken");
  if (keys === undefined) throw new Error(`${url}: the response has no credentials`);
  return { ...keys, expiresAtMs: parseExpiration(get("Expiration")) };
}

function parseExpiration(text: string): number {
  const time = parseTime(text);
  return time === undefined ? Infinity : wallMsOf(time);
}

const CONTAINER_HOST = "http://169.254.170.2";

async function fromContainer(aws: Aws): Promise<Found> {
  const { host } = aws.platform;
  const path = host.env("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
  const url = path ? CONTAINER_HOST + path : host.env("AWS_CONTAINER_CREDENTIALS_FULL_URI");
  if (!url) return undefined;
  const tokenFile = host.env("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
  const token = tokenFile
    ? (await readText(aws, tokenFile)).trim()
    : host.env("AWS_CONTAINER_AUTHORIZATION_TOKEN");
  const headers = token ? { authorization: [token] } : {};
  return fromDocument(await requestMetadata(aws, { url, headers }), url);
}

async function fromInstanceRole(aws: Aws): Promise<ExpiringCredentials> {
  const path = "/latest/meta-data/iam/security-credentials/";
  try {
    const read = await openInstanceMetadata(aws);
    const role = (await read(path)).trim();
    if (role === "") throw new Error("the instance has no role");
    return fromDocument(await read(path + role), path);
  } catch (cause) {
    const problem =
      "no AWS credentials in the environment, a readable profile or the instance role";
    throw new Error(`${problem}: ${messageOf(cause)}`, { cause });
  }
}

function fromDocument(text: string, source: string): ExpiringCredentials {
  const document = parseJson(text, source);
  return {
    accessKeyId: requiredAt(document, "AccessKeyId"),
    secretAccessKey: requiredAt(document, "SecretAccessKey"),
    sessionToken: textAt(document, "Token"),
    expiresAtMs: parseExpiration(textAt(document, "Expiration")),
  };
}
