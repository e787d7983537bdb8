/**
 * Finds network interfaces of Azure by their private addresses: those with a tag, or those of a
 * virtual machine scale set.
 */
import {
  argumentOr,
  bearer,
  FORM,
  formBody,
  listAt,
  parseJson,
  readPages,
  readText,
  refuseVariables,
  requestJson,
  requestMetadata,
  requiredAt,
  textAt,
  withQuery,
  type Arguments,
  type Cloud,
  type FindAddresses,
} from "../../http-client/cloud/index.ts";

const API = "https://management.azure.com";
const METADATA = "http://169.254.169.254/metadata";
const API_VERSION = "2018-10-01";
/** The variables by which Azure's SDKs select the other kinds of identities. */
const UNSUPPORTED_IDENTITIES = [
  "AZURE_CERTIFICATE_PATH",
  "AZURE_CLIENT_CERTIFICATE_PATH",
  "AZURE_USERNAME",
  "IDENTITY_ENDPOINT",
  "MSI_ENDPOINT",
];

export const findAzureAddresses: FindAddresses = async (cloud, args) => {
  const [tagName, tagValue, group, scaleSet] = [
    "tag_name",
    "tag_value",
    "resource_group",
    "vm_scale_set",
  ].map((name) => args.get(name) ?? "") as [string, string, string, string];
  const hasTag = tagName !== "" && tagValue !== "";
  const hasScaleSet = group !== "" && scaleSet !== "";
  if (hasTag === hasScaleSet) {
    throw new Error("use either tag_name and tag_value, or resource_group and vm_scale_set");
  }
  if (!/^(AzurePublicCloud)?$/i.test(cloud.platform.host.env("AZURE_ENVIRONMENT") ?? "")) {
    throw new Error("AZURE_ENVIRONMENT is not supported, except for AzurePublicCloud");
  }
  const headers = bearer(await findToken(cloud, args));
  const subscription = encodeURIComponent(await findSubscription(cloud, args));
  const path = hasTag
    ? "Microsoft.Network/networkInterfaces"
    : `Microsoft.Compute/virtualMachineScaleSets/${encodeURIComponent(scaleSet)}/networkInterfaces`;
  const scope = hasTag ? "" : `/resourceGroups/${encodeURIComponent(group)}`;
  const url = `${API}/subscriptions/${subscription}${scope}/providers/${path}`;
  const interfaces = await readPages(async (query) => {
    const page = await requestJson(cloud, {
      url: url + (query || `?api-version=${API_VERSION}`),
      headers,
    });
    // Only the query of the link is used: the token must not be sent to another host.
    const link = textAt(page, "nextLink");
    return { items: listAt(page, "value"), next: link === "" ? "" : new URL(link).search };
  });
  return interfaces
    .filter((one) => !hasTag || textAt(one, "tags", tagName) === tagValue)
    .flatMap((one) => listAt(one, "properties", "ipConfigurations"))
    .map((configuration) => textAt(configuration, "properties", "privateIPAddress"))
    .filter((address) => address !== "");
};

/**
 * Returns an access token for the configured client, for the workload identity of the pod, or for
 * the managed identity of the machine.
 */
async function findToken(cloud: Cloud, args: Arguments): Promise<string> {
  const tenant = argumentOr(cloud, args, "tenant_id", "ARM_TENANT_ID", "AZURE_TENANT_ID");
  const client = argumentOr(cloud, args, "client_id", "ARM_CLIENT_ID", "AZURE_CLIENT_ID");
  const secret = argumentOr(
    cloud,
    args,
    "secret_access_key",
    "ARM_CLIENT_SECRET",
    "AZURE_CLIENT_SECRET",
  );
  const { host } = cloud.platform;
  const tokenFile = host.env("AZURE_FEDERATED_TOKEN_FILE") ?? "";
  if (secret !== "" || tokenFile !== "") {
    if (tenant === "" || client === "") {
      throw new Error("a client secret or a federated token needs tenant_id and client_id");
    }
    const proof =
      secret === ""
        ? {
            client_assertion_type: "urn:ietf:params:oauth:client-assertion-type:jwt-bearer",
            client_assertion: (await readText(cloud, tokenFile)).trim(),
          }
        : { client_secret: secret };
    const body = formBody({
      grant_type: "client_credentials",
      client_id: client,
      scope: `${API}/.default`,
      ...proof,
    });
    const authority = host.env("AZURE_AUTHORITY_HOST") || "login.microsoftonline.com";
    const authorityHost = authority.replace(/^https:\/\/|\/$/g, "");
    const response = await requestJson(cloud, {
      method: "POST",
      url: `https://${authorityHost}/${encodeURIComponent(tenant)}/oauth2/v2.0/token`,
      headers: FORM,
      body,
    });
    return requiredAt(response, "access_token");
  }
  refuseVariables(cloud, UNSUPPORTED_IDENTITIES);
  const path = withQuery("identity/oauth2/token", {
    "api-version": "2018-02-01",
    resource: `${API}/`,
    client_id: client,
  });
  const text = await readMetadata(cloud, path);
  return requiredAt(parseJson(text, "token of the managed identity"), "access_token");
}

async function findSubscription(cloud: Cloud, args: Arguments): Promise<string> {
  const variables = ["ARM_SUBSCRIPTION_ID", "AZURE_SUBSCRIPTION_ID"];
  const configured = argumentOr(cloud, args, "subscription_id", ...variables);
  if (configured !== "") return configured;
  const path = "instance/compute/subscriptionId?api-version=2021-02-01&format=text";
  return (await readMetadata(cloud, path)).trim();
}

const readMetadata = (cloud: Cloud, path: string): Promise<string> =>
  requestMetadata(cloud, { url: `${METADATA}/${path}`, headers: { metadata: ["true"] } });
