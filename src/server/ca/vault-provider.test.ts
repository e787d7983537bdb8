/**
 * The provider against the API of Vault 1.11 and later, and of OpenBao, in virtual time.
 * test/interop/mesh/vault-ca.test.ts has a real Vault.
 *
 * @module-tag ci
 */
import { generateKeyPairSync, X509Certificate, type KeyObject } from "node:crypto";
import { expect, test } from "vitest";
import {
  issueIntermediate,
  issueLeaf,
  issueRoot,
  readRoot,
  type Signer,
} from "../../mesh/ca/index.ts";
import {
  createCertificateRequest,
  parseSpiffeId,
  readCertificateRequest,
} from "../../mesh/csr/index.ts";
import {
  simCloud,
  type Routes,
  type SentRequest,
  type SimMachine,
} from "../../agent/auto-join/testkit.ts";
import { Store } from "../state/index.ts";
import { authorityUnderTest, CLUSTER_ID, requestFor, serviceUri, TRUST_DOMAIN } from "./testkit.ts";
import { requireValidVaultChange, requireValidVaultSettings } from "./vault-settings.ts";

const HOUR_MS = 3_600_000;
const MOUNTS = { Address: "http://vault:8200", RootPKIPath: "root", IntermediatePKIPath: "dc1/" };
const newKey = (): KeyObject => generateKeyPairSync("ec", { namedCurve: "P-256" }).privateKey;
const bodyOf = ({ body }: SentRequest) => JSON.parse(body) as Record<string, string>;

/**
 * A Vault with a root, a mount that has several issuers, and tokens that last for one hour, and for
 * three with renewals.
 */
async function setUp(Config: object, machine: SimMachine = {}, others: Routes = {}) {
  const routes: Record<string, Routes[string]> = { ...others };
  const on = (method: string, path: string, content: Routes[string]): void =>
    void (routes[`${method} vault:8200/v1/${path}`] = content);
  const issuers = new Map<string, Signer>();
  const keys = new Map<string, KeyObject>();
  const state = { default: "", keyId: "", count: 0, loginMs: Infinity };
  on("GET", "dc1/ca/pem", () => issuers.get(state.default)?.certificate.toString() ?? "");
  const { platform, requests } = await simCloud(routes, machine);
  const { clock } = platform;
  const issue = (ttl = "") => ({
    serialNumber: 1,
    nowMs: clock.wallMs(),
    lifetimeMs: 1000 * parseInt(ttl),
  });
  const privateKey = newKey();
  const root = issueRoot(
    privateKey,
    { ...issue(), commonName: "root", trustDomain: TRUST_DOMAIN },
    1000 * HOUR_MS,
  );
  for (const name of ["ca/pem", "ca_chain"]) on("GET", `root/${name}`, root);
  on("PUT", "root/root/sign-intermediate", (sent) => {
    const { csr = "", ttl } = bodyOf(sent);
    const signer = { privateKey, certificate: new X509Certificate(root) };
    return {
      data: { certificate: issueIntermediate(signer, readCertificateRequest(csr), issue(ttl)) },
    };
  });
  on("PUT", "dc1/roles/leaf-cert", "");
  on("PUT", "dc1/intermediate/generate/internal", (sent) => {
    const [keyId, key] = [(state.keyId = `k${(state.count += 1)}`), newKey()];
    keys.set(keyId, key);
    on("DELETE", `dc1/key/${keyId}`, () => ({ isDeleted: keys.delete(keyId) }));
    const { common_name: commonName = "", uri_sans = "" } = bodyOf(sent);
    return {
      data: { key_id: keyId, csr: createCertificateRequest({ commonName, uris: [uri_sans] }, key) },
    };
  });
  on("PUT", "dc1/intermediate/set-signed", (sent) => {
    const [id, key_id] = [`i${state.count}`, state.keyId];
    issuers.set(id, {
      certificate: new X509Certificate(bodyOf(sent)["certificate"] ?? ""),
      privateKey: keys.get(key_id) as KeyObject,
    });
    state.default ||= id;
    on("GET", `dc1/issuer/${id}`, { data: { key_id } });
    on("DELETE", `dc1/issuer/${id}`, () => ({ isDeleted: issuers.delete(id) }));
    return { data: { mapping: { parent: "", [id]: key_id } } };
  });
  on("GET", "dc1/config/issuers", () => ({ data: { default: state.default } }));
  on("PUT", "dc1/config/issuers", (sent) => ({
    default: (state.default = bodyOf(sent)["default"] ?? ""),
  }));
  on("PUT", "dc1/sign/leaf-cert", (sent) => {
    const { csr = "", ttl } = bodyOf(sent);
    const request = readCertificateRequest(csr);
    const id = parseSpiffeId(request.uris[0] ?? "");
    return {
      data: {
        certificate: issueLeaf(issuers.get(state.default) as Signer, request, {
          id,
          ...issue(ttl),
        }),
      },
    };
  });
  const leftS = (): number => Math.min(3600, (state.loginMs + 3 * HOUR_MS - clock.wallMs()) / 1000);
  on("GET", "auth/token/lookup-self", { data: { creation_ttl: 3600, ttl: 1800, renewable: true } });
  on("PUT", "auth/token/renew-self", () => ({ auth: { lease_duration: leftS() } }));
  for (const path of ["mine/login", "mine/login/me"]) {
    on("PUT", `auth/${path}`, () => ({
      auth: { client_token: `token-${(state.loginMs = clock.wallMs())}` },
    }));
  }
  const initialConfig = {
    ClusterID: CLUSTER_ID,
    ...MOUNTS,
    LeafCertTTL: "1h",
    IntermediateCertTTL: "9h",
    ...Config,
  };
  const { authority, store } = authorityUnderTest(new Store(), {
    platform,
    initialProvider: "vault",
    initialConfig,
  });
  const sign = async () => {
    const issued = authority.sign(requestFor({ uris: [serviceUri("web")] }), () => {});
    await Promise.all([issued, clock.run(1000)]);
    return (await issued).CertPEM.split(/(?<=END CERTIFICATE-----\n)/);
  };
  const sentTo = (path: string) => requests.filter(({ route }) => route.includes(`/v1/${path}`));
  return { authority, store, clock, issuers, keys, on, sign, sentTo };
}

test("makes a new intermediate the default after half of the lifetime, and deletes the previous one", async () => {
  const { authority, store, clock, issuers, keys, sign } = await setUp({ Token: "t" });
  const [, first = ""] = await sign();
  const stopped = new AbortController();
  const maintenance = authority.maintain(stopped.signal);
  await clock.run(4.5 * HOUR_MS);
  expect([...issuers.keys()]).toEqual(["i1"]);
  await clock.run(HOUR_MS);
  expect([...issuers.keys(), ...keys.keys()]).toEqual(["i2", "k2"]);
  const [leaf = "", previous, second = ""] = await sign();
  expect(previous).toBe(first);
  expect(new X509Certificate(leaf).checkIssued(new X509Certificate(second))).toBe(true);
  expect(store.view().ca.roots()).toMatchObject([
    { Name: "Vault CA Primary Cert", SigningKeyID: readRoot(second).keyId },
  ]);
  await clock.run(4 * HOUR_MS);
  expect(store.view().ca.roots()[0]?.IntermediateCerts).toEqual([second]);
  stopped.abort();
  await maintenance;
});

test.each([
  ["db.ingress.consul", ["db.ingress.consul"]],
  [`web.svc.default.${TRUST_DOMAIN.slice(0, 8)}.consul`, []],
])(
  "authorizes the common name %s, which Vault copies, as the hosts %j",
  async (commonName, expected) => {
    const { authority, clock, issuers, on } = await setUp({ Token: "t" });
    on("PUT", "dc1/sign/leaf-cert", (sent) => {
      const request = readCertificateRequest(bodyOf(sent)["csr"] ?? "");
      const issue = { serialNumber: 1, nowMs: clock.wallMs(), lifetimeMs: HOUR_MS };
      return {
        data: { certificate: issueIntermediate(issuers.get("i1") as Signer, request, issue) },
      };
    });
    const csr = createCertificateRequest({ commonName, uris: [serviceUri("web")] }, newKey());
    const hosts: string[] = [];
    const issued = authority.sign(csr, (_, { dnsNames }) => void hosts.push(...dnsNames));
    await Promise.all([issued, clock.run(1000)]);
    expect(hosts).toEqual(expected);
  },
);

const LOST_KEY = "error fetching CA certificate: stored CA information not able to be parsed";

test.each([
  [500, `1 error occurred:\n\t* ${LOST_KEY}\n\n`, "i2"],
  [400, `common name ${LOST_KEY} not allowed by this role`, "i1"],
])(
  "replaces the intermediate only if Vault has lost its key: %i %j",
  async (status, text, issuer) => {
    const { issuers, on, sign } = await setUp({ Token: "t" });
    await sign();
    on("PUT", "dc1/sign/leaf-cert", (_, response) => {
      response.statusCode = status;
      return { errors: [text] };
    });
    await expect(sign()).rejects.toThrow(LOST_KEY);
    expect([...issuers.keys()]).toEqual([issuer]);
  },
);

test("renews its token, logs in before the token's maximum lifetime, and stops with its leadership", async () => {
  // The names that Consul 1.16 stores for `ca_config` of a file.
  const auth_method = {
    type: "userpass",
    mount_path: "mine",
    params: { username: "me", password: "p" },
  };
  const { authority, clock, sentTo } = await setUp({
    auth_method,
    namespace: "team",
    RootPKINamespace: "top",
  });
  const stopped = new AbortController();
  const maintenance = authority.maintain(stopped.signal);
  const counts = () => [
    sentTo("auth/mine/login/me").length,
    sentTo("auth/token/renew-self").length,
  ];
  await clock.run(2.2 * HOUR_MS);
  expect(counts()).toEqual([1, 5]);
  await clock.run(0.4 * HOUR_MS);
  expect(counts()).toEqual([2, 6]);
  stopped.abort();
  await maintenance;
  await clock.run(5 * HOUR_MS);
  expect(counts()).toEqual([2, 6]);
  const namespacesOf = (path: string) => [
    ...new Set(sentTo(path).map(({ headers }) => headers["x-vault-namespace"])),
  ];
  expect(["auth/", "root/", "dc1/"].map(namespacesOf)).toEqual([["team"], ["top"], ["team"]]);
});

const MACHINE = {
  files: {
    "/var/run/secrets/kubernetes.io/serviceaccount/token": "of-pod\n",
    "/etc/jwt": "of-file\n",
  },
  env: { VAULT_NAMESPACE: "of-env" },
};
const CLOUDS: Routes = {
  "GET 169.254.169.254/metadata/instance": {
    compute: { name: "vm", resourceGroupName: "g", subscriptionId: "s" },
  },
  "GET 169.254.169.254/metadata/identity/oauth2/token": ({ query }) => ({
    access_token: `for-${query["resource"]}`,
  }),
  "GET metadata.google.internal/computeMetadata/v1/instance/service-accounts/default/identity": ({
    query,
  }) => `for-${query["audience"]}`,
  "GET metadata.google.internal/computeMetadata/v1/instance/service-accounts/default/token": {
    access_token: "a",
  },
  "POST iamcredentials.googleapis.com/v1/projects/-/serviceAccounts/a%40b:signJwt": (sent) => ({
    signedJwt: bodyOf(sent)["payload"]?.replace(/\d+/, "0"),
  }),
};

test.each([
  ["kubernetes", { role: "r" }, { role: "r", jwt: "of-pod" }],
  ["kubernetes", { role: "r", jwt: "given" }, { role: "r", jwt: "given" }],
  ["jwt", { role: "r", path: "/etc/jwt" }, { role: "r", jwt: "of-file" }],
  ["approle", { role_id_file_path: "/etc/jwt" }, { role_id: "of-file" }],
  ["github", { token: "t" }, { token: "t" }],
  [
    "azure",
    { role: "r", resource: "x" },
    {
      role: "r",
      jwt: "for-x",
      vm_name: "vm",
      vmss_name: "",
      resource_group_name: "g",
      subscription_id: "s",
    },
  ],
  ["gcp", { role: "r", type: "gce" }, { role: "r", jwt: "for-http://vault:8200/vault/r" }],
  [
    "gcp",
    { role: "r", service_account_email: "a@b" },
    { role: "r", jwt: '{"aud":"vault/r","sub":"a@b","exp":0}' },
  ],
])("logs in with %s and %o", async (Type, Params, expected) => {
  const { sign, sentTo } = await setUp(
    { AuthMethod: { Type, MountPath: "mine", Params } },
    MACHINE,
    CLOUDS,
  );
  await sign();
  expect(sentTo("auth/mine/login").map(bodyOf)).toEqual([expected]);
  expect(sentTo("dc1/sign")[0]?.headers).toMatchObject({
    "x-vault-token": expect.stringMatching(/^token-/) as string,
    "x-vault-namespace": "of-env",
  });
});

test.each([{}, { type: "ec2" }, { role_arn: "arn:aws:iam::1:role/a" }])(
  "logs in with a signed request to AWS, and ignores %j like Consul",
  async (ignored) => {
    const Params = {
      role: "r",
      access_key: "AKID",
      secret_key: "s",
      header_value: "vault.example",
      ...ignored,
    };
    const { sign, sentTo } = await setUp({
      AuthMethod: { Type: "aws", MountPath: "mine", Params },
    });
    await sign();
    const [sent = {}] = sentTo("auth/mine/login").map(bodyOf);
    const decoded = (name: string): string =>
      Buffer.from(sent[`iam_request_${name}`] ?? "", "base64").toString();
    expect([sent["role"], decoded("url"), decoded("body")]).toEqual([
      "r",
      "https://sts.amazonaws.com/",
      "Action=GetCallerIdentity&Version=2011-06-15",
    ]);
    expect(JSON.parse(decoded("headers"))).toMatchObject({
      Authorization: [
        expect.stringMatching(
          /Credential=AKID\/\d+\/us-east-1\/sts\/.*SignedHeaders=.*x-vault-aws-iam-server-id/,
        ),
      ],
      "X-Vault-Aws-Iam-Server-Id": ["vault.example"],
    });
  },
);

const login = (Type: string, Params: object) => ({ AuthMethod: { Type, Params } });

test.each([
  [{}, "must provide a Vault token or configure a Vault auth method"],
  [{ Token: "t", ...login("cert", {}) }, "but not both"],
  [{ Token: "t\n" }, "Token must not contain"],
  [{ Token: "t", RootPKIPath: "" }, "must provide a valid path to a root PKI backend"],
  [{ Token: "t", RootPKIPath: "/dc1" }, "must differ"],
  [{ Token: "t", Address: "unix:///run/vault" }, "Address must be a Vault URL"],
  [{ Token: "t", CertFile: "c" }, "both client cert and client key must be provided"],
  [{ AuthMethod: "approle" }, "invalid value of 'AuthMethod'"],
  [
    login("alicloud", {}),
    'auth method "alicloud" is not supported: use Token, or one of approle, aws,',
  ],
  [login("ldap", {}), "missing 'username' value"],
  [login("jwt", { role: "r" }), "missing 'path' value"],
])("refuses %o", (change, error) => {
  expect(() => requireValidVaultSettings({ ...MOUNTS, ...change })).toThrow(error);
});

test("the API cannot make a login send any file, or change the key of a root", () => {
  const reading = (path: string) => ({ ...MOUNTS, ...login("jwt", { role: "r", path }) });
  const Config = { ...reading("/etc/stored"), PrivateKeyBits: 384 };
  const current = {
    Provider: "vault",
    Config,
    State: null,
    ForceWithoutCrossSigning: false,
    CreateIndex: 1,
    ModifyIndex: 1,
  };
  const change =
    (path: string, PrivateKeyBits = 384) =>
    () =>
      requireValidVaultChange(
        { ...reading(path), PrivateKeyBits },
        current,
        reading("/etc/configured"),
      );
  for (const path of ["/etc/stored", "/etc/configured"]) expect(change(path)).not.toThrow();
  for (const path of ["/etc/shadow", "/run/secrets/app/password"]) {
    expect(change(path)).toThrow(`a login cannot use ${path}`);
  }
  const changeTo = (fields: object) => () =>
    requireValidVaultChange({ ...Config, ...fields }, current, null);
  for (const fields of [
    { Address: "http://other:8200" },
    login("kubernetes", { role: "r" }),
    login("approle", { role_id_file_path: "/run/secrets/a" }),
    login("aws", { sts_endpoint: "http://other" }),
    login("azure", { role: "r", resource: "x" }),
    login("gcp", { role: "r", type: "gce" }),
  ]) {
    expect(changeTo(fields)).toThrow("a login cannot use");
  }
  for (const fields of [
    login("kubernetes", { role: "r", jwt: "given" }),
    login("aws", { access_key: "a", secret_key: "s" }),
  ]) {
    expect(changeTo(fields)).not.toThrow();
  }
  expect(change("/etc/stored", 521)).toThrow(
    "cannot update the PrivateKeyBits field without changing RootPKIPath",
  );
});

test("ignores unknown parameters of an auth method, like Consul", () => {
  const change = login("jwt", { role: "r", path: "/p", remove_jwt_after_reading: true });
  expect(() => requireValidVaultSettings({ ...MOUNTS, ...change })).not.toThrow();
});
