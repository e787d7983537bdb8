/**
 * Finds the active servers of an OpenStack project with a metadata entry, by their fixed addresses
 * (Identity API v3).
 */
import {
  argumentOr,
  listAt,
  parseJson,
  readPages,
  readText,
  refuseVariables,
  request,
  requestJson,
  requestMetadata,
  requiredAt,
  textAt,
  TOLERANT,
  valueAt,
  withQuery,
  type Arguments,
  type Cloud,
  type FindAddresses,
} from "../../http-client/cloud/index.ts";
import type { TlsOptions } from "../../platform/index.ts";

const METADATA = "http://169.254.169.254/openstack/latest/meta_data.json";
const SERVERS_PER_PAGE = 500;

export const findOpenStackAddresses: FindAddresses = async (cloud, args) => {
  const project =
    argumentOr(cloud, args, "project_id", "OS_PROJECT_ID") ||
    requiredAt(parseJson(await requestMetadata(cloud, { url: METADATA }), METADATA), "project_id");
  // Any value means true.
  const skipVerify = argumentOr(cloud, args, "insecure", "OS_INSECURE") !== "";
  const authority = cloud.platform.host.env("OS_CACERT");
  const context = authority ? { ca: await readText(cloud, authority, TOLERANT) } : {};
  const tls = { skipVerify, context };
  const { token, compute } = await logIn(cloud, args, { project, tls });
  const servers = await readPages(async (marker) => {
    const url = withQuery(`${compute}/servers/detail`, {
      status: "ACTIVE",
      limit: String(SERVERS_PER_PAGE),
      marker,
    });
    const page = await requestJson(cloud, { url, headers: { "x-auth-token": [token] }, tls });
    const items = listAt(page, "servers");
    const hasMore = listAt(page, "servers_links").some((link) => textAt(link, "rel") === "next");
    return { items, next: hasMore ? textAt(items.at(-1), "id") : "" };
  });
  const tagKey = args.get("tag_key") ?? "";
  return servers
    .filter((server) => textAt(server, "metadata", tagKey) === args.get("tag_value"))
    .flatMap((server) => Object.values(valueAt(server, "addresses") ?? {}))
    .flatMap((network) => listAt({ network }, "network"))
    .filter((address) => textAt(address, "OS-EXT-IPS:type") === "fixed")
    .map((address) => textAt(address, "addr"))
    .filter((address) => address !== "");
};

/** Returns a token for the project, and the URL of the Compute API in the region. */
async function logIn(
  cloud: Cloud,
  args: Arguments,
  { project, tls }: { readonly project: string; readonly tls: TlsOptions },
): Promise<{ readonly token: string; readonly compute: string }> {
  const valueOf = (name: string, ...variables: readonly string[]): string =>
    argumentOr(cloud, args, name, ...variables);
  const oldToken = valueOf("token", "OS_AUTH_TOKEN");
  const password = valueOf("password", "OS_PASSWORD");
  if (oldToken === "" && password === "") {
    refuseVariables(cloud, ["OS_CLOUD", "OS_APPLICATION_CREDENTIAL_SECRET"]);
  }
  const authUrl = valueOf("auth_url", "OS_AUTH_URL").replace(/\/+(v3\/?)?$/, "");
  if (authUrl === "") throw new Error("auth_url or OS_AUTH_URL is required");

  const domainId = valueOf("domain_id", "OS_DOMAIN_ID", "OS_USER_DOMAIN_ID");
  const domainName = valueOf("domain_name", "OS_DOMAIN_NAME", "OS_USER_DOMAIN_NAME");
  const domain =
    domainId === "" && domainName !== "" ? { name: domainName } : { id: domainId || "default" };
  const user = { name: valueOf("user_name", "OS_USERNAME"), password, domain };
  const identity =
    oldToken === ""
      ? { methods: ["password"], password: { user } }
      : { methods: ["token"], token: { id: oldToken } };

  const url = `${authUrl}/v3/auth/tokens`;
  const { headers, body } = await request(cloud, {
    method: "POST",
    url,
    tls,
    headers: { "content-type": ["application/json"] },
    body: JSON.stringify({ auth: { identity, scope: { project: { id: project } } } }),
  });

  const region = valueOf("region", "OS_REGION_NAME") || "RegionOne";
  const endpoint = listAt(parseJson(body, url), "token", "catalog")
    .filter((service) => textAt(service, "type") === "compute")
    .flatMap((service) => listAt(service, "endpoints"))
    .filter((one) => textAt(one, "interface") === "public")
    .find((one) => [textAt(one, "region_id"), textAt(one, "region")].includes(region));
  if (endpoint === undefined) throw new Error(`there is no Compute API in region ${region}`);
  const token = requiredAt(headers, "x-subject-token");
  return { token, compute: requiredAt(endpoint, "url").replace(/\/$/, "") };
}
