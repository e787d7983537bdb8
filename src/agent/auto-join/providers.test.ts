/** @module-tag ci */
import { generateKeyPairSync, verify } from "node:crypto";
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { parseDiscovery, PROVIDERS } from "./providers.ts";
import { simCloud, type Routes, type SentRequest, type SimMachine } from "./testkit.ts";

test.each([
  ["tag_key=a", "no provider"],
  ["provider=zz", /^unknown provider zz\. Supported providers: aws, azure/],
  ["provider=vsphere host=h", /^provider vsphere is not supported/],
  ["provider=aws tag_key=a", "provider aws requires tag_value"],
  ["provider=aws secret_access_key=s3cret=", /^secret_access_key: - equals in key's value/],
])("%s: %s", (text, expected) => {
  expect(() => parseDiscovery(text)).toThrow(expected);
  expect(() => parseDiscovery(text)).not.toThrow(/s3cret/);
});

test("the documentation has all arguments, and valid examples", () => {
  const read = (path: string) =>
    readFileSync(new URL(`../../../docs/${path}.md`, import.meta.url), "utf8");
  const page = read("reference/cloud-providers");
  for (const [name, { required, optional }] of Object.entries(PROVIDERS)) {
    const [, ...sections] = page.split(/^## /m);
    const section = sections.find((text) => text.includes(`provider=${name} `)) ?? "";
    const firstCells = section.match(/^\| `[^|]*/gm) ?? [];
    const documented = firstCells.flatMap((cell) => cell.match(/\w+/g) ?? []);
    expect(new Set(documented), name).toEqual(new Set([...required, ...optional]));
  }
  const examples = (read("deploy/addresses") + page).matchAll(/^retry_join += \["(.*)"\]/gm);
  for (const [, example = ""] of examples) {
    parseDiscovery(example.replaceAll('\\"', '"'));
  }
});

/** Responds only to requests with this token. */
const withToken =
  (token: string, content: (request: SentRequest) => object) => (request: SentRequest) => {
    const { authorization, "x-auth-token": openStackToken } = request.headers;
    const isAuthorized = authorization === `Bearer ${token}` || openStackToken === token;
    return isAuthorized ? content(request) : { error: "wrong token" };
  };

const droplet = (id: number, region: string) => ({
  id,
  region: { slug: region },
  networks: {
    v4: [
      { ip_address: `192.0.2.${id}`, type: "public" },
      { ip_address: `10.0.0.${id}`, type: "private" },
    ],
  },
});
const DIGITALOCEAN: Routes = {
  "GET api.digitalocean.com/v2/droplets": withToken("t", ({ query }) =>
    query["page"] === "2"
      ? { droplets: [droplet(3, "ams3")], links: { pages: { first: "https://…" } } }
      : {
          droplets: [droplet(1, "ams3"), droplet(2, "nyc1")],
          links: { pages: { next: "https://api.digitalocean.com/v2/droplets?page=2" } },
        },
  ),
};

const HETZNER: Routes = {
  "GET api.hetzner.cloud/v1/servers": withToken("t", ({ query }) => ({
    servers: [
      {
        private_net: query["page"] === "2" ? [] : [{ network: 1, ip: "10.0.0.1" }],
        public_net: {
          ipv4: { ip: `192.0.2.${query["page"]}` },
          ipv6: { ip: `2001:db8:${query["page"]}::/64` },
        },
      },
    ],
    meta: { pagination: { next_page: query["page"] === "2" ? null : 2 } },
  })),
};

const gceInstance = (id: number, { status = "RUNNING", tags = ["consul"] } = {}) => ({
  status,
  tags: { items: tags },
  networkInterfaces: [{ networkIP: `10.0.0.${id}` }],
});
const GCE: Routes = {
  "GET metadata.google.internal/computeMetadata/v1/project/project-id": "p1",
  "GET metadata.google.internal/computeMetadata/v1/instance/service-accounts/default/token": {
    access_token: "t",
  },
  "POST oauth2.googleapis.com/token": { access_token: "t" },
  "GET compute.googleapis.com/compute/v1/projects/p1/aggregated/instances": withToken(
    "t",
    ({ query }) =>
      query["pageToken"] === "2"
        ? { items: { "zones/us-east1-b": { instances: [gceInstance(5)] } } }
        : {
            nextPageToken: "2",
            items: {
              "zones/us-east1-b": {
                instances: [
                  gceInstance(1),
                  gceInstance(2, { tags: [] }),
                  gceInstance(3, { status: "TERMINATED" }),
                ],
              },
              "zones/us-west1-a": { instances: [gceInstance(4)] },
              "zones/us-west1-b": { warning: { code: "NO_RESULTS_ON_PAGE" } },
            },
          },
  ),
};

const networkInterface = (id: number, role: string) => ({
  tags: { role },
  properties: { ipConfigurations: [{ properties: { privateIPAddress: `10.0.0.${id}` } }] },
});
const AZURE: Routes = {
  "POST login.microsoftonline.com/tenant/oauth2/v2.0/token": { access_token: "t" },
  "GET 169.254.169.254/metadata/identity/oauth2/token": { access_token: "t" },
  "GET 169.254.169.254/metadata/instance/compute/subscriptionId": "sub",
  "GET management.azure.com/subscriptions/sub/providers/Microsoft.Network/networkInterfaces":
    withToken("t", ({ query }) =>
      query["$skiptoken"] === "2"
        ? { value: [networkInterface(3, "consul")] }
        : {
            value: [networkInterface(1, "consul"), networkInterface(2, "web")],
            nextLink: "https://elsewhere.example.com/?api-version=2018-10-01&$skiptoken=2",
          },
    ),
  "GET management.azure.com/subscriptions/sub/resourceGroups/g/providers/Microsoft.Compute/virtualMachineScaleSets/s/networkInterfaces":
    withToken("t", () => ({ value: [networkInterface(4, "")] })),
};

const server = (id: number, role: string) => ({
  id: `s${id}`,
  metadata: { role },
  addresses: {
    net: [
      { addr: `10.0.0.${id}`, version: 4, "OS-EXT-IPS:type": "fixed" },
      { addr: `192.0.2.${id}`, version: 4, "OS-EXT-IPS:type": "floating" },
    ],
  },
});
const endpoint = (name: string, region: string) => ({
  interface: name,
  region_id: region,
  url: `https://${name}.${region.toLowerCase()}/v2.1/`,
});
const OPENSTACK: Routes = {
  "GET 169.254.169.254/openstack/latest/meta_data.json": { project_id: "p1" },
  "POST keystone:5000/v3/auth/tokens": {
    token: {
      catalog: [
        { type: "image", endpoints: [endpoint("image", "RegionOne")] },
        {
          type: "compute",
          endpoints: [
            endpoint("internal", "RegionOne"),
            endpoint("public", "RegionOne"),
            endpoint("public", "RegionTwo"),
          ],
        },
      ],
    },
  },
  "GET public.regionone/v2.1/servers/detail": withToken("subject-token", ({ query }) =>
    query["marker"] === "s2"
      ? { servers: [server(3, "consul")] }
      : {
          servers: [server(1, "consul"), server(2, "web")],
          servers_links: [{ rel: "next", href: "http://nova/v2.1/servers/detail?marker=s2" }],
        },
  ),
};

const pod = (id: number, status: object = {}, annotations: object = {}) => ({
  metadata: { name: `p${id}`, annotations },
  spec: { containers: [{ ports: [{ name: "serflan", containerPort: 8301, hostPort: 9301 }] }] },
  status: {
    phase: "Running",
    podIP: `10.0.0.${id}`,
    hostIP: `192.0.2.${id}`,
    conditions: [{ type: "Ready", status: "True" }],
    ...status,
  },
});
const PORT = "consul.hashicorp.com/auto-join-port";
const KUBERNETES: Routes = {
  "GET 10.96.0.1/api/v1/namespaces/default/pods": withToken("t", ({ query }) =>
    query["continue"] === "2"
      ? { items: [pod(5, {}, { [PORT]: "serflan" }), pod(6, {}, { [PORT]: "8311" })] }
      : {
          metadata: { continue: "2" },
          items: [
            pod(1),
            pod(2, { phase: "Pending" }),
            pod(3, { conditions: [{ type: "Ready", status: "False" }] }),
            pod(4, { podIP: "" }),
          ],
        },
  ),
};
const IN_POD: SimMachine = {
  env: { KUBERNETES_SERVICE_HOST: "10.96.0.1", KUBERNETES_SERVICE_PORT: "443" },
  files: {
    "/var/run/secrets/kubernetes.io/serviceaccount/token": "t\n",
    "/var/run/secrets/kubernetes.io/serviceaccount/ca.crt": "pem",
  },
};
const CLIENT = "tenant_id=tenant client_id=c secret_access_key=s subscription_id=sub";
const LOGIN = "auth_url=https://keystone:5000/v3 user_name=u password=p";

test.each([
  ["digitalocean tag_name=consul api_token=t", DIGITALOCEAN, "10.0.0.1 10.0.0.2 10.0.0.3"],
  ["digitalocean tag_name=consul api_token=t region=nyc1", DIGITALOCEAN, "10.0.0.2"],
  ["hcloud api_token=t", HETZNER, "10.0.0.1"],
  ["hcloud api_token=t addr_type=public_v4", HETZNER, "192.0.2.1 192.0.2.2"],
  ["hcloud api_token=t addr_type=public_v6", HETZNER, "2001:db8:1::1 2001:db8:2::1"],
  ["gce tag_value=consul", GCE, "10.0.0.1 10.0.0.4 10.0.0.5"],
  ["gce tag_value=consul project_name=p1 zone_pattern=us-west.*", GCE, "10.0.0.4"],
  ["azure tag_name=role tag_value=consul", AZURE, "10.0.0.1 10.0.0.3"],
  [`azure resource_group=g vm_scale_set=s ${CLIENT}`, AZURE, "10.0.0.4"],
  [`os tag_key=role tag_value=consul ${LOGIN}`, OPENSTACK, "10.0.0.1 10.0.0.3"],
  ["k8s", KUBERNETES, "10.0.0.1 10.0.0.5:8301 10.0.0.6:8311"],
  ["k8s host_network=true", KUBERNETES, "192.0.2.1 192.0.2.4 192.0.2.5:9301 192.0.2.6:8311"],
] as const)("provider=%s", async (text, routes, expected) => {
  const cloud = await simCloud(routes, IN_POD);
  expect(await cloud.discover(`provider=${text}`)).toBe(expected);
});

test.each([
  ["azure tag_name=a", AZURE, "use either tag_name and tag_value, or resource_group"],
  ["os tag_key=a tag_value=b", OPENSTACK, "auth_url or OS_AUTH_URL is required"],
  [`os tag_key=a tag_value=b region=x ${LOGIN}`, OPENSTACK, "no Compute API in region x"],
  ["k8s", KUBERNETES, "there is no usable kubeconfig file, and the agent is not running in a pod"],
  ["k8s host_network=maybe", KUBERNETES, "host_network must be true or false"],
] as const)("provider=%s fails", async (text, routes, expected) => {
  const cloud = await simCloud(routes);
  expect(await cloud.discover(`provider=${text}`)).toContain(expected);
});

test("signs an assertion with the key of a Google service account", async () => {
  const { privateKey, publicKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  const credentials = {
    type: "service_account",
    client_email: "a@p1.iam.gserviceaccount.com",
    private_key: privateKey.export({ type: "pkcs8", format: "pem" }),
  };
  const cloud = await simCloud(GCE, { files: { "/gce/key.json": JSON.stringify(credentials) } });
  const text = "provider=gce tag_value=consul project_name=p1 credentials_file=/gce/key.json";
  expect(await cloud.discover(text)).toContain("10.0.0.1 ");
  const assertion = new URLSearchParams(cloud.requests[0]?.body).get("assertion") ?? "";
  const [head = "", claims = "", signature = ""] = assertion.split(".");
  const signed = Buffer.from(`${head}.${claims}`);
  expect(verify("sha256", signed, publicKey, Buffer.from(signature, "base64url"))).toBe(true);
  expect(JSON.parse(String(Buffer.from(claims, "base64url")))).toMatchObject({
    iss: credentials.client_email,
    aud: "https://oauth2.googleapis.com/token",
  });
});

const kubeconfig = (user: string) => `
apiVersion: v1
kind: Config
current-context: main
contexts:
- name: main
  context: {cluster: c1, user: u1}
clusters:
- name: c1
  cluster:
    server: https://10.96.0.1
    certificate-authority: ca.pem
users:
- name: u1
  user: ${user}
`;
test.each([
  ["{token: t}", "10.0.0.1 "],
  ["{tokenFile: /kube/token}", "10.0.0.1 "],
  ["{exec: {command: aws}}", "credential plugins are not supported"],
])("kubeconfig with the user %s", async (user, expected) => {
  const files = { "/kube/config": kubeconfig(user), "/kube/ca.pem": "pem", "/kube/token": "t" };
  const cloud = await simCloud(KUBERNETES, { files, env: { KUBECONFIG: "/kube/config" } });
  expect(await cloud.discover("provider=k8s")).toContain(expected);
});

const GCLOUD_FILE = "/root/.config/gcloud/application_default_credentials.json";
/** Reading a directory fails, as does reading a file of another user. */
const UNREADABLE = { "/root/.kube/config/x": "", [`${GCLOUD_FILE}/x`]: "" };

test.each([
  ["k8s", "unreadable", KUBERNETES, UNREADABLE],
  ["k8s", "empty", KUBERNETES, { "/root/.kube/config": "" }],
  ["k8s", "malformed", KUBERNETES, { "/root/.kube/config": "a: [" }],
  ["gce tag_value=consul", "unreadable", GCE, UNREADABLE],
  ["gce tag_value=consul", "empty", GCE, { [GCLOUD_FILE]: "" }],
])("provider=%s skips a default file that is %s", async (text, _, routes, files) => {
  const machine = { env: { ...IN_POD.env, HOME: "/root" }, files: { ...IN_POD.files, ...files } };
  const cloud = await simCloud(routes, machine);
  expect(await cloud.discover(`provider=${text}`)).toMatch(/^10.0.0.1 /);
});

const AZURE_TAG = "azure tag_name=role tag_value=consul";
const OPENSTACK_TAG = "os tag_key=role tag_value=consul auth_url=https://keystone:5000/v3";

test.each([
  ["k8s kubeconfig=/root/.kube/config", {}, "/root/.kube/config"],
  ["k8s kubeconfig=/kube/as", {}, '/kube/as: "as" is not supported'],
  ["k8s kubeconfig=/kube/malformed", {}, /\/kube\/malformed: not a YAML document$/],
  ["k8s", { KUBECONFIG: "/kube/as:/kube/other" }, "KUBECONFIG must name only one file"],
  ["gce tag_value=consul", { GOOGLE_APPLICATION_CREDENTIALS: GCLOUD_FILE }, GCLOUD_FILE],
  ["gce tag_value=consul", { CLOUDSDK_CONFIG: "/gcloud" }, '"external_account" are not supported'],
  [`${AZURE_TAG} client_id=c secret_access_key=s`, {}, "needs tenant_id and client_id"],
  [AZURE_TAG, { AZURE_CERTIFICATE_PATH: "/c" }, "AZURE_CERTIFICATE_PATH is not supported"],
  [AZURE_TAG, { AZURE_USERNAME: "u" }, "AZURE_USERNAME is not supported"],
  [AZURE_TAG, { AZURE_ENVIRONMENT: "AzureChinaCloud" }, "AZURE_ENVIRONMENT is not supported"],
  [OPENSTACK_TAG, { OS_CLOUD: "prod" }, "OS_CLOUD"],
])("provider=%s with %j uses no other identity", async (text, env, expected) => {
  const files = {
    ...IN_POD.files,
    ...UNREADABLE,
    "/kube/as": kubeconfig("{token: t, as: reader}"),
    "/kube/malformed": "token: s3cret: [",
    "/kube/ca.pem": "pem",
    "/gcloud/application_default_credentials.json": '{"type":"external_account"}',
  };
  const routes = { ...KUBERNETES, ...GCE, ...AZURE, ...OPENSTACK };
  const cloud = await simCloud(routes, { env: { ...IN_POD.env, ...env }, files });
  expect(await cloud.discover(`provider=${text}`)).toMatch(expected);
  expect(cloud.requests.filter(({ route }) => /token|pods/.test(route))).toEqual([]);
});

test("uses the workload identity of a pod in Azure, and not that of its node", async () => {
  const env = {
    AZURE_TENANT_ID: "tenant",
    AZURE_CLIENT_ID: "c",
    AZURE_FEDERATED_TOKEN_FILE: "/run/token",
    AZURE_AUTHORITY_HOST: "https://login.microsoftonline.com/",
  };
  const cloud = await simCloud(AZURE, { env, files: { "/run/token": "jwt\n" } });
  expect(await cloud.discover(`provider=${AZURE_TAG}`)).toBe("10.0.0.1 10.0.0.3");
  expect(new URLSearchParams(cloud.requests[0]?.body).get("client_assertion")).toBe("jwt");
});

test("trusts the authority in OS_CACERT", async () => {
  const machine = { env: { OS_CACERT: "/os/ca.pem" }, files: { "/os/ca.pem": "pem" } };
  const cloud = await simCloud(OPENSTACK, machine);
  await cloud.discover(`provider=os tag_key=role tag_value=consul ${LOGIN}`);
  expect(cloud.authorities).toEqual(["pem", "pem", "pem"]);
});

test.each([
  ["digitalocean tag_name=consul api_token=t", DIGITALOCEAN, 429],
  ["hcloud api_token=t", HETZNER, 502],
  ["gce tag_value=consul", GCE, 503],
  [AZURE_TAG, AZURE, 500],
  [`os tag_key=role tag_value=consul ${LOGIN}`, OPENSTACK, 504],
  ["k8s", KUBERNETES, 429],
])("provider=%s repeats each request that fails once", async (text, routes, status) => {
  let count = 0;
  const failing = Object.entries(routes).map(([route, content]): [string, Routes[string]] => [
    route,
    (request, response) => {
      count += 1;
      if (count % 2 === 1) response.statusCode = status;
      return typeof content === "function" ? (content(request, response) as object) : content;
    },
  ]);
  const cloud = await simCloud(Object.fromEntries(failing), IN_POD);
  expect(await cloud.discover(`provider=${text}`)).toMatch(/^10.0.0.1/);
});
