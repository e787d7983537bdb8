/**
 * Derives requests for a login to Vault from the identity that a cloud gives this machine (Vault
 * API: auth methods "aws", "azure", "gcp").
 */
import {
  awsEndpoint,
  findAwsCredentials,
  findGoogleToken,
  openAws,
  parseJson,
  readGceMetadata,
  requestJson,
  requestMetadata,
  requiredAt,
  signAwsRequest,
  textAt,
  withQuery,
  type Cloud,
} from "../../http-client/cloud/index.ts";

/** The parameters of an auth method that are not empty. */
export type Params = Readonly<Partial<Record<string, string>>>;
export interface LoginContext extends Cloud {
  /** The URL of Vault. */
  readonly address: string;
}

/** The parameters that replace a variable of the AWS SDKs. */
const AWS_VARIABLES: Params = {
  AWS_SHARED_CREDENTIALS_FILE: "filename",
  AWS_PROFILE: "profile",
  AWS_ROLE_ARN: "role_arn",
  AWS_ROLE_SESSION_NAME: "role_session_name",
  AWS_WEB_IDENTITY_TOKEN_FILE: "web_identity_token_file",
  AWS_ENDPOINT_URL_STS: "sts_endpoint",
  AWS_REGION: "region",
};
const base64 = (text: string): string => Buffer.from(text).toString("base64");

/**
 * Signs a request for the caller's identity, which Vault sends to AWS. As in Consul, `type` has no
 * effect, and `role_arn` needs a web identity.
 */
export async function awsLogin(params: Params, { platform, signal }: Cloud): Promise<object> {
  const { role, header_value } = params;
  const read = (name: string): string | undefined =>
    params[AWS_VARIABLES[name] ?? ""] ?? platform.host.env(name);
  const env = (name: string): string | undefined =>
    name === "AWS_ROLE_ARN" && !read("AWS_WEB_IDENTITY_TOKEN_FILE") ? undefined : read(name);
  const host = { ...platform.host, env };
  const cloud = await openAws({ platform: { ...platform, host }, signal });
  const region = env("AWS_REGION") || env("AWS_DEFAULT_REGION") || "us-east-1";
  const {
    access_key: access_key_id = "",
    secret_key: secret_access_key = "",
    session_token = "",
  } = params;
  const keys = new Map(Object.entries({ access_key_id, secret_access_key, session_token }));
  const credentials = await findAwsCredentials(cloud, keys, region);

  // Vault uses the global endpoint by default.
  const isGlobal = region === "us-east-1" && params["sts_endpoint"] === undefined;
  const request = {
    method: "POST",
    url: isGlobal ? "https://sts.amazonaws.com/" : `${awsEndpoint(cloud, "sts", region)}/`,
    headers: {
      "content-type": "application/x-www-form-urlencoded; charset=utf-8",
      ...(header_value === undefined ? {} : { "x-vault-aws-iam-server-id": header_value }),
    },
    body: "Action=GetCallerIdentity&Version=2011-06-15",
  };
  const signed = await signAwsRequest(platform.clock, request, {
    region,
    service: "sts",
    credentials,
  });

  // Vault looks the headers up by Go's canonical spelling of their names.
  const headers = Object.entries(signed).map(([name, values]) => [
    name.replace(/(^|-)[a-z]/g, (start) => start.toUpperCase()),
    values,
  ]);
  return {
    role,
    iam_http_request_method: request.method,
    iam_request_url: base64(request.url),
    iam_request_headers: base64(JSON.stringify(Object.fromEntries(headers))),
    iam_request_body: base64(request.body),
  };
}

export async function azureLogin(params: Params, cloud: Cloud): Promise<object> {
  const { role, resource = "", object_id = "", client_id = "" } = params;
  const read = async (path: string, query = {}): Promise<unknown> => {
    const url = withQuery(`http://169.254.169.254/metadata/${path}`, {
      "api-version": "2018-02-01",
      ...query,
    });
    return parseJson(await requestMetadata(cloud, { url, headers: { metadata: ["true"] } }), url);
  };
  const instance = await read("instance");
  const identity = await read("identity/oauth2/token", { resource, object_id, client_id });
  return {
    role,
    jwt: requiredAt(identity, "access_token"),
    vm_name: textAt(instance, "compute", "name"),
    vmss_name: textAt(instance, "compute", "vmScaleSetName"),
    resource_group_name: textAt(instance, "compute", "resourceGroupName"),
    subscription_id: textAt(instance, "compute", "subscriptionId"),
  };
}

/**
 * The lifetime of the JWT for a login from Google Cloud. Vault accepts at most 15 minutes by
 * default.
 */
const GCP_JWT_LIFETIME_S = 600;

export async function gcpLogin(params: Params, context: LoginContext): Promise<object> {
  const { type = "iam", role = "", service_account_email: sub } = params;
  if (type === "gce") {
    const query = { audience: `${context.address}/vault/${role}`, format: "full" };
    const path = withQuery("instance/service-accounts/default/identity", query);
    return { role, jwt: await readGceMetadata(context, path) };
  }
  if (type !== "iam" || sub === undefined) {
    throw new Error("use the type gce, or iam with service_account_email");
  }
  const token = await findGoogleToken(context, "https://www.googleapis.com/auth/cloud-platform");
  const exp = Math.floor(context.platform.clock.wallMs() / 1000) + GCP_JWT_LIFETIME_S;
  const signed = await requestJson(context, {
    method: "POST",
    url: `https://iamcredentials.googleapis.com/v1/projects/-/serviceAccounts/${encodeURIComponent(sub)}:signJwt`,
    headers: { authorization: [`Bearer ${token}`], "content-type": ["application/json"] },
    body: JSON.stringify({ payload: JSON.stringify({ aud: `vault/${role}`, sub, exp }) }),
  });
  return { role, jwt: requiredAt(signed, "signedJwt") };
}
