/**
 * The standard settings of the AWS SDKs, which backups and logins to Vault share with auto-join.
 *
 * @module-tag ci
 */
import { expect, test } from "vitest";
import { NO_REPLY, simCloud, type Routes, type SentRequest, type SimMachine } from "./testkit.ts";

const INSTANCES = `<DescribeInstancesResponse><reservationSet><item><instancesSet><item>
  <privateIpAddress>10.0.0.1</privateIpAddress>
</item></instancesSet></item></reservationSet></DescribeInstancesResponse>`;
const TOKEN = "PUT 169.254.169.254/latest/api/token";
const ROLES = "GET 169.254.169.254/latest/meta-data/iam/security-credentials/";
const EC2 = "POST ec2.eu-west-1.amazonaws.com/";

const signerOf = (request: SentRequest | undefined): string | undefined =>
  /Credential=([^/]*)/.exec(request?.headers.authorization ?? "")?.[1];

const ROUTES: Routes = {
  [EC2]: INSTANCES,
  [TOKEN]: "imds-token",
  [ROLES]: "role",
  [`${ROLES}role`]: { AccessKeyId: "instance", SecretAccessKey: "s" },
  "GET 169.254.169.254/latest/dynamic/instance-identity/document": { region: "eu-west-1" },
  // The key of an assumed role shows who has assumed it.
  "POST sts.eu-west-1.amazonaws.com/": (request) => {
    const form = new URLSearchParams(request.body);
    const caller = signerOf(request) ?? form.get("WebIdentityToken");
    const key = [caller, form.get("RoleArn"), form.get("ExternalId") ?? []].flat().join("+");
    const action = form.get("Action");
    return `<${action}Response><${action}Result><Credentials>
      <AccessKeyId>${key}</AccessKeyId><SecretAccessKey>s</SecretAccessKey>
    </Credentials></${action}Result></${action}Response>`;
  },
};

const CONFIG = "/root/.aws/config";
const CREDENTIALS = "/root/.aws/credentials";
const keys = (id: string): string => `aws_access_key_id = ${id}\naws_secret_access_key = s3cret\n`;
const BACKUP = { AWS_PROFILE: "backup" };
const profile = (text: string) => ({ [CONFIG]: `[profile backup]\n${text}` });

async function discover({ env, files = {} }: SimMachine, routes: Routes = {}, args = "") {
  const machine = { env: { HOME: "/root", ...env }, files: { "/run/token": "jwt\n", ...files } };
  const cloud = await simCloud({ ...ROUTES, ...routes }, machine);
  const result = await cloud.discover(`provider=aws tag_key=a tag_value=b ${args}`);
  return { ...cloud, result, signer: signerOf(cloud.requests.at(-1)) };
}

type Row = readonly [expected: string, env: Record<string, string>, files: Record<string, string>];

test.each<Row>([
  // Reading a directory fails, as does reading a file of another user.
  ["instance", {}, { [`${CONFIG}/x`]: "", [`${CREDENTIALS}/x`]: "" }],
  ["instance", { AWS_PROFILE: "default" }, { [CONFIG]: "[default]\nregion = us-west-2" }],
  ["instance", {}, { [CONFIG]: "[default]\nmfa_serial = x" }],
  ["colon", {}, { [CREDENTIALS]: `[default]\n${keys("colon").replaceAll(" =", ":")}` }],
  ["old-name", { AWS_ACCESS_KEY: "old-name", AWS_SECRET_KEY: "s" }, {}],
  ["config", BACKUP, profile(keys("config"))],
  ["config", { AWS_DEFAULT_PROFILE: "backup" }, profile(keys("config"))],
  ["named", { AWS_CONFIG_FILE: "/etc/aws" }, { "/etc/aws": `[default]\n${keys("named")}` }],
  ["second", BACKUP, { ...profile(keys("first")), [CREDENTIALS]: `[backup]\n${keys("second")}` }],
  [
    "windows",
    {},
    { [CREDENTIALS]: `\ufeff[default] ; mine\r\n# a = b\r\n${keys("windows # new\r")}` },
  ],
  ["upper", {}, { [CREDENTIALS]: `[default]\n${keys("upper").replace("aws_a", "AWS_A")}` }],
  [
    "base+r+x",
    BACKUP,
    profile(
      `role_arn = r\nsource_profile = base\nexternal_id = x\n[profile base]\n${keys("base")}`,
    ),
  ],
  ["own+r", BACKUP, profile(`role_arn = r\nsource_profile = backup\n${keys("own")}`)],
  ["instance+r", BACKUP, profile("role_arn = r\ncredential_source = Ec2InstanceMetadata")],
  ["jwt+r", BACKUP, profile("role_arn = r\nweb_identity_token_file = /run/token")],
])("signs as %s with %j", async (expected, env, files) => {
  expect(await discover({ env, files })).toMatchObject({ result: "10.0.0.1", signer: expected });
});

test.each<Row>([
  ['profile "backup" has no credentials', BACKUP, {}],
  ['profile "backup" has no credentials', BACKUP, profile("region = eu-west-1")],
  [CREDENTIALS, BACKUP, { [`${CREDENTIALS}/x`]: "" }],
  ["open /etc/aws: no such file", { AWS_SHARED_CREDENTIALS_FILE: "/etc/aws" }, {}],
  ["open /etc/aws: no such file", { AWS_CONFIG_FILE: "/etc/aws" }, {}],
  ["AWS_SECRET_ACCESS_KEY is missing", { AWS_ACCESS_KEY_ID: "a" }, {}],
  ["aws_secret_access_key is missing", BACKUP, profile("aws_access_key_id = a")],
  ["AWS_ROLE_ARN is missing", { AWS_WEB_IDENTITY_TOKEN_FILE: "/run/token" }, {}],
  ["AWS_WEB_IDENTITY_TOKEN_FILE is missing", { AWS_ROLE_ARN: "r" }, {}],
  ["credential_process is not supported", {}, { [CONFIG]: "[default]\ncredential_process = x" }],
  ["sso_session is not supported", BACKUP, profile("sso_session = x")],
  ["mfa_serial is not supported", BACKUP, profile("role_arn = r\nmfa_serial = x")],
  ["role_arn needs source_profile", BACKUP, profile("role_arn = r")],
  ['"base" has no credentials', BACKUP, profile("role_arn = r\nsource_profile = base")],
  [
    "source_profile forms a cycle",
    BACKUP,
    profile("role_arn = r\nsource_profile = b\n[profile b]\nrole_arn = r\nsource_profile = backup"),
  ],
  ["AWS_EC2_METADATA_DISABLED", { AWS_EC2_METADATA_DISABLED: "true" }, {}],
  ["AWS_USE_FIPS_ENDPOINT must be true or false", { AWS_USE_FIPS_ENDPOINT: "yes" }, {}],
  ["AWS_MAX_ATTEMPTS must be", { AWS_MAX_ATTEMPTS: "0" }, {}],
  ["must be IPv4 or IPv6", { AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE: "6" }, {}],
])("reports %j, and uses no other identity", async (expected, env, files) => {
  const { result, requests } = await discover({ env, files }, {}, "region=eu-west-1");
  expect(result).toContain(expected);
  expect(result).not.toContain("s3cret");
  expect(requests).toEqual([]);
});

test("refuses an access key without its secret in the arguments", async () => {
  const { result } = await discover({}, {}, "access_key_id=a");
  expect(result).toContain("secret_access_key is missing");
});

const [FIPS, DUAL] = [{ AWS_USE_FIPS_ENDPOINT: "true" }, { AWS_USE_DUALSTACK_ENDPOINT: "TRUE" }];
const ELSEWHERE = { AWS_ENDPOINT_URL: "https://elsewhere" };

test.each<Row>([
  ["ec2.eusc-de-east-1.amazonaws.eu", { AWS_REGION: "eusc-de-east-1" }, {}],
  ["ec2.eu-west-1.api.aws", DUAL, {}],
  ["ec2.cn-north-1.api.amazonwebservices.com.cn", { ...DUAL, AWS_REGION: "cn-north-1" }, {}],
  ["ec2-fips.us-east-1.amazonaws.com", { ...FIPS, AWS_REGION: "us-east-1" }, {}],
  ["ec2.us-gov-west-1.amazonaws.com", { ...FIPS, AWS_REGION: "us-gov-west-1" }, {}],
  ["ec2.us-west-2.amazonaws.com", BACKUP, profile(`${keys("a")}region = us-west-2`)],
  ["private", {}, { [CONFIG]: "[default]\nendpoint_url = https://private/" }],
  [
    "private",
    {},
    { [CONFIG]: "[default]\nservices = s\n[services s]\nec2 =\n  endpoint_url = https://private" },
  ],
  [
    "ec2.eu-west-1.amazonaws.com",
    { ...ELSEWHERE, AWS_IGNORE_CONFIGURED_ENDPOINT_URLS: "true" },
    {},
  ],
])("calls %s with %j", async (host, env, files) => {
  const { result, requests } = await discover({ env, files }, { [`POST ${host}/`]: INSTANCES });
  expect([result, requests.at(-1)?.route]).toEqual(["10.0.0.1", `POST ${host}/`]);
});

test("trusts the authority in AWS_CA_BUNDLE", async () => {
  const env = { AWS_CA_BUNDLE: "/etc/ca.pem" };
  const { authorities } = await discover({ env, files: { "/etc/ca.pem": "pem" } });
  expect(authorities).toEqual(["pem"]);
});

test("reads the metadata over IPv6", async () => {
  const env = { AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE: "IPv6", AWS_REGION: "eu-west-1" };
  const { result } = await discover({ env });
  expect(result).toContain("http://[fd00:ec2::254]/latest/meta-data/");
});

test("falls back to IMDSv1 if the request for a token gets no reply", async () => {
  expect(await discover({}, { [TOKEN]: NO_REPLY })).toMatchObject({ signer: "instance" });
});

const failing =
  (status: number, body = ""): Routes[string] =>
  (_, response) => {
    response.statusCode = status;
    return body;
  };

test.each([
  ["the instance requires IMDSv2", {}, { [ROLES]: failing(401) }],
  ["the user requires IMDSv2", { AWS_EC2_METADATA_V1_DISABLED: "true" }, {}],
])("names the hop limit if there is no token, and %s", async (_, env, routes) => {
  const { result } = await discover({ env }, { [TOKEN]: NO_REPLY, ...routes });
  expect(result).toContain("hop limit");
});

test.each([
  ["<ErrorResponse><Error><Code>Throttling</Code></Error></ErrorResponse>", 8],
  ['{"__type":"ThrottlingException"}', 8],
  ["<Response><Errors><Error><Code>InvalidFilter</Code></Error></Errors></Response>", 1],
])("after 400 with %s, makes %i attempts", async (body, count) => {
  const { requests } = await discover({}, { [EC2]: failing(400, body) });
  expect(requests.filter(({ route }) => route === EC2)).toHaveLength(count);
});
