/**
 * A real Vault as the certificate authority of the mesh: policies, logins, datacenters, traffic of
 * Envoys, and a leader of Consul.
 *
 * @module-tag vault
 * @module-tag user-namespaces
 * @module-tag ip
 * @module-tag openssl
 * @module-tag ci
 */
import { X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { createServer, get } from "node:http";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { createCertificateRequest, readPrivateKey } from "../../../src/mesh/csr/index.ts";
import type { CaRoots, IssuedCertificate } from "../../../src/model/index.ts";
import { DisposableScope, type Clock, type Random } from "../../../src/platform/index.ts";
import { nodePlatform } from "../../../src/platform/node/index.ts";
import type { CertificateAuthorityOptions } from "../../../src/server/ca/index.ts";
import {
  authorityUnderTest,
  CLUSTER_ID,
  requestFor,
  serviceUri,
} from "../../../src/server/ca/testkit.ts";
import { Store } from "../../../src/server/state/index.ts";
import { parsePage } from "../docs/page-blocks.ts";
import {
  Certificates,
  eventually,
  http,
  IS_FULL_SIZE,
  nextAddress,
  run,
  startCluster,
  type AgentProcess,
} from "../harness/index.ts";
import { startAgentWithFlags } from "../harness/embedded-agent.ts";
import { startEnvoy } from "./envoy-process.ts";
import { VaultProgram } from "./vault-program.ts";

const HOST = nextAddress();
let vault: VaultProgram;
let certificates: Certificates;
const leadership = new AbortController();
afterAll(async () => {
  leadership.abort();
  await vault?.[Symbol.asyncDispose]();
  certificates?.[Symbol.dispose]();
});

const PAGE = parsePage(
  readFileSync(new URL("../../../docs/mesh/service-certificates.md", import.meta.url), "utf8"),
);
const mountsOf = (name: string) => ({
  Address: vault.address,
  RootPKIPath: `${name}-root`,
  IntermediatePKIPath: `${name}-dc1`,
});
const withToken = (name: string) => ({ ...mountsOf(name), Token: vault.token });

/** Creates a policy from files of the docs, for the mounts of this name. */
async function createPolicy(name: string, ...files: readonly string[]): Promise<void> {
  const texts = PAGE.flatMap((block) =>
    block.kind === "file" && files.includes(block.name) ? block.text : [],
  );
  expect(texts).toHaveLength(files.length);
  await vault.call("PUT", `sys/policy/${name}`, {
    policy: texts.join("\n").replaceAll("mesh-", `${name}-`),
  });
}

/** Verifies a chain with OpenSSL against one root. */
async function expectTrusted(chain: string, root: string): Promise<void> {
  const file = vault.file("chain.pem", chain);
  const trusted = `-CAfile=${vault.file("root.pem", root)}`;
  const { stdout, stderr } = await run([
    "openssl",
    "verify",
    "-purpose",
    "sslserver",
    trusted,
    `-untrusted=${file}`,
    file,
  ]);
  expect(stdout + stderr).toContain(": OK");
}
const activeOf = ({ Roots }: CaRoots) =>
  Roots?.find(({ Active }) => Active) ?? expect.fail("no active root");

/** The authority of a leader, without an agent. */
function authorityOf(Config: object, overrides: Partial<CertificateAuthorityOptions> = {}) {
  const { authority, store } = authorityUnderTest(new Store(), {
    platform: nodePlatform(),
    initialProvider: "vault",
    initialConfig: { ClusterID: CLUSTER_ID, ...Config },
    ...overrides,
  });
  const uri = serviceUri("web").replace("dc/dc1", `dc/${overrides.datacenter ?? "dc1"}`);
  const roots = () => store.view().ca.publicRoots();
  const sign = async (csr = requestFor({ uris: [uri] })) =>
    (await authority.sign(csr, () => {})).CertPEM;
  return {
    authority,
    store,
    roots,
    sign,
    /** @param root default: the active one */
    expectToSign: async (root?: string) =>
      expectTrusted(await sign(), root ?? activeOf(roots()).RootCert),
    configure: (Provider: string, next: object, ForceWithoutCrossSigning = false) =>
      authority.configure({
        Provider,
        Config: { ...next },
        State: null,
        ForceWithoutCrossSigning,
        ModifyIndex: 0,
      }),
    lead: () => void authority.maintain(leadership.signal).catch(() => {}),
  };
}

async function send<T>(address: string, path: string, json?: object): Promise<T> {
  const options = json === undefined ? {} : { method: "PUT", body: JSON.stringify(json) };
  const { status, body } = await http(address, path, options);
  if (status !== 200) throw new Error(`${status} ${body}`);
  return JSON.parse(body || "null") as T;
}
const leafOf = (service: string, address = HOST) =>
  send<IssuedCertificate>(address, `/v1/agent/connect/ca/leaf/${service}`);
const rootsOf = (address = HOST) => send<CaRoots>(address, "/v1/connect/ca/roots");

describe("Vault as the CA", () => {
  beforeAll(async () => {
    vault = new VaultProgram(nextAddress());
    certificates = new Certificates();
    await certificates.createCa();
    await Promise.all([certificates.create("server"), certificates.create("client")]);
    const name = certificates.path("dc1-server-consul-0");
    await vault.start({ certFile: `${name}.pem`, keyFile: `${name}-key.pem` });
    for (const type of ["approle", "cert", "userpass"]) {
      await vault.call("PUT", `sys/auth/${type}`, { type });
    }
  });

  test("signs with the least policy of the docs, on mounts of the operator", async () => {
    for (const path of ["own-root", "own-dc1"]) {
      await vault.call("PUT", `sys/mounts/${path}`, {
        type: "pki",
        config: { max_lease_ttl: "87600h" },
      });
    }
    const { data } = await vault.call("PUT", "own-root/root/generate/internal", {
      common_name: "own",
      ttl: "87600h",
    });
    await createPolicy("own", "mesh-ca.hcl");
    const { auth } = await vault.call("PUT", "auth/token/create", { policies: ["own"] });
    const tested = authorityOf({ ...mountsOf("own"), Token: auth.client_token });
    await tested.expectToSign(String(data["certificate"]));

    const before = tested.roots();
    await expect(tested.configure("consul", {})).rejects.toThrow(
      /cannot cross-sign the new root: .*sign-self-issued: 403 permission denied. Set ForceWithoutCrossSigning/,
    );
    expect(tested.roots()).toEqual(before);
    await tested.expectToSign();
    await tested.configure("consul", {}, true);
    expect(activeOf(tested.roots())).toMatchObject({
      Name: "Consul CA Primary Cert",
      IntermediateCerts: null,
    });
    await tested.expectToSign();
  });

  test("creates its mounts and cross-signs with the other policies of the docs, and logs in again after a revocation", async () => {
    await createPolicy("app", "mesh-ca.hcl", "mesh-mounts.hcl", "mesh-rotation.hcl");
    await vault.call("PUT", "auth/approle/role/app", { role_id: "the-role", policies: ["app"] });
    const { data } = await vault.call("PUT", "auth/approle/role/app/secret-id", {});
    const Params = {
      role_id_file_path: vault.file("role-id", "the-role\n"),
      secret_id_file_path: vault.file("secret-id", String(data["secret_id"])),
    };
    const tested = authorityOf({ ...mountsOf("app"), AuthMethod: { Type: "approle", Params } });
    await tested.expectToSign();
    await vault.call("PUT", "sys/leases/revoke-prefix/auth/approle", {});
    await tested.expectToSign();
    const { RootCert } = activeOf(tested.roots());
    await tested.configure("consul", {});
    await tested.expectToSign(RootCert);
    const mounts = Object.keys((await vault.call("GET", "sys/mounts")).data);
    expect(mounts.filter((path) => path.startsWith("app-"))).toEqual(["app-root/"]);
  });

  test("logs in with a client certificate, and verifies that of Vault", async () => {
    await createPolicy("tls", "mesh-ca.hcl", "mesh-mounts.hcl");
    const CAFile = certificates.path("consul-agent-ca.pem");
    await vault.call("PUT", "auth/cert/certs/servers", {
      certificate: readFileSync(CAFile, "utf8"),
      policies: ["tls"],
    });
    const client = certificates.path("dc1-client-consul-0");
    const Config = {
      ...mountsOf("tls"),
      Address: vault.tlsAddress,
      CertFile: `${client}.pem`,
      KeyFile: `${client}-key.pem`,
      AuthMethod: { Type: "cert" },
    };
    const TLSServerName = "server.dc1.consul";
    await expect(authorityOf({ ...Config, TLSServerName }).sign()).rejects.toThrow("x509");
    await expect(authorityOf({ ...Config, CAFile }).sign()).rejects.toThrow("x509");
    await authorityOf({ ...Config, CAFile, TLSServerName }).expectToSign();
    await authorityOf({ ...Config, TLSSkipVerify: true }).expectToSign();
  });

  test("renews its token", async () => {
    const { auth } = await vault.call("PUT", "auth/token/create", {
      policies: ["root"],
      ttl: "1h",
    });
    const lookUp = () => vault.call("PUT", "auth/token/lookup", { token: auth.client_token });
    const endOf = ({ data }: Awaited<ReturnType<typeof lookUp>>) =>
      Date.parse(String(data["expire_time"]));
    const endMs = endOf(await lookUp());
    const platform = nodePlatform();
    // The wait for half of the token's lifetime takes a second. All other timers keep their delays.
    const clock: Clock = {
      now: () => platform.clock.now(),
      wallMs: () => platform.clock.wallMs(),
      after: (delayMs, fire) =>
        platform.clock.after(delayMs === 30 * 60_000 ? 1000 : delayMs, fire),
    };
    const Config = { ...mountsOf("renewed"), Token: auth.client_token };
    authorityOf(Config, { platform: { ...platform, clock } }).lead();
    const once = await eventually("the token is renewed", lookUp, (token) => endOf(token) > endMs);
    await eventually("the token is renewed again", lookUp, (token) => endOf(token) > endOf(once));
  });

  test("replaces an intermediate that is old, removed or without its key, but not a lost root", async () => {
    // Vault dates certificates back by 30 seconds, so this one is past half of its lifetime.
    const short = { SkipValidate: true, IntermediateCertTTL: "25s", LeafCertTTL: "1s" };
    const tested = authorityOf({ ...withToken("old"), ...short });
    await tested.authority.initialize();
    const keyId = () => activeOf(tested.roots()).SigningKeyID;
    const keyIds = [keyId()];
    await tested.configure("vault", withToken("old"));
    const generate = { common_name: "interrupted", key_type: "ec", key_bits: 256 };
    for (const [method, path, body] of [
      ["DELETE", "sys/mounts/old-dc1"],
      ["PUT", "old-dc1/intermediate/generate/internal", generate],
    ] as const) {
      await tested.expectToSign();
      keyIds.push(keyId());
      await vault.call(method, path, body);
    }
    await tested.expectToSign();
    expect(new Set(keyIds).size).toBe(3);

    for (const path of ["old-root", "old-dc1"]) await vault.call("DELETE", `sys/mounts/${path}`);
    await expect(tested.sign()).rejects.toThrow("404");
    await expect(tested.authority.maintain(leadership.signal)).rejects.toThrow(
      "the CA provider lacks the private key",
    );
    await tested.configure("vault", withToken("old"), true);
    await tested.expectToSign();
  });

  test("gives no certificate a name that the built-in provider would not give it", async () => {
    const { sign } = authorityOf(withToken("names"));
    const key =
      readPrivateKey(readFileSync(certificates.path("dc1-client-consul-0-key.pem"), "utf8")) ??
      expect.fail("no key");
    const named = (commonName: string) =>
      createCertificateRequest({ commonName, uris: [serviceUri("web")] }, key);
    const namesOf = async (csr: string) => new X509Certificate(await sign(csr)).subjectAltName;
    expect(await namesOf(named("db.example"))).toBe(`URI:${serviceUri("web")}`);
    await expect(sign(named("server.dc1.consul"))).rejects.toThrow(
      "must not have the name of a server",
    );
    const hidden = requestFor({ uris: [serviceUri("db")] }).replaceAll(
      "CERTIFICATE REQUEST",
      "OTHER",
    );
    expect(await namesOf(hidden + named(""))).toBe(`URI:${serviceUri("web")}`);
    const shouted = serviceUri("web").replace(".consul", ".CONSUL");
    await expect(sign(requestFor({ uris: [shouted] }))).rejects.toThrow("must be written as");
  });

  test(
    "secondary datacenters of either provider follow a primary one of either provider",
    { tags: "nightly" },
    async () => {
      const primary = authorityOf(withToken("wan"));
      await primary.authority.initialize();
      const secondaryOf = (initialProvider: string, datacenter: string) => {
        const Config =
          initialProvider === "vault"
            ? { ...withToken("wan"), IntermediatePKIPath: `wan-${datacenter}` }
            : {};
        let stopped = new AbortController();
        const secondary = authorityOf(Config, {
          initialProvider,
          datacenter,
          primary: {
            roots: async () => {
              stopped.abort();
              return { value: primary.roots(), meta: { Index: 1 } };
            },
            signIntermediate: (csr) => primary.authority.signIntermediate(csr),
          },
        });
        return {
          ...secondary,
          follow: () => secondary.authority.maintain((stopped = new AbortController()).signal),
        };
      };
      const [ofVault, builtIn] = [secondaryOf("vault", "dc2"), secondaryOf("consul", "dc3")];
      const expectAllToSign = async (...roots: readonly string[]): Promise<void> => {
        for (const secondary of [ofVault, builtIn]) {
          await secondary.authority.initialize();
          await secondary.follow();
          for (const root of roots) await secondary.expectToSign(root);
        }
      };
      const first = activeOf(primary.roots()).RootCert;
      await expectAllToSign(first);
      await primary.configure("consul", {});
      const second = activeOf(primary.roots()).RootCert;
      await expectAllToSign(first, second);
      await ofVault.configure("consul", {});
      await builtIn.configure("vault", {
        ...withToken("wan"),
        IntermediatePKIPath: "wan-dc3",
        PrivateKeyBits: 521,
      });
      await expectAllToSign(first, second);
      expect(
        [ofVault, builtIn].map(({ store }) => store.view().ca.providerStates().length),
      ).toEqual([1, 0]);
    },
  );

  test(
    "no request between sidecars fails: rotation, changes of provider, Vault sealed and unreachable",
    { tags: ["envoy", "nightly"] },
    async () => {
      await using scope = new DisposableScope();
      const platform = nodePlatform();
      // Agents spread new certificates over 30 seconds after a rotation.
      const share = IS_FULL_SIZE ? 1 : 0.05;
      const random: Random = {
        float: () => share * platform.random.float(),
        bytes: (count) => platform.random.bytes(count),
        fork: () => random,
      };
      scope.use(
        await startAgentWithFlags(["-dev", `-bind=${HOST}`, `-client=${HOST}`], {
          platform: { ...platform, random },
        }),
      );
      const server = createServer((_, response) => response.end("db")).listen(5000, HOST);
      scope.use({ [Symbol.asyncDispose]: async () => void server.close() });
      const SERVICES = ["db", "web"];
      for (const [index, Name] of SERVICES.entries()) {
        const Upstreams =
          Name === "web"
            ? [{ DestinationName: "db", LocalBindAddress: HOST, LocalBindPort: 9191 }]
            : [];
        const SidecarService = {
          Checks: [{ Name: "up", TTL: "1h", Status: "passing" }],
          Proxy: { LocalServiceAddress: HOST, Upstreams },
        };
        await send(HOST, "/v1/agent/service/register", {
          Name,
          Address: HOST,
          Port: 5000 + index,
          Connect: { SidecarService },
        });
        scope.use(startEnvoy(HOST, 19_000 + index, [`-sidecar-for=${Name}`]));
      }
      /** Each request has a connection, and so a handshake, of its own. */
      const request = (): Promise<string> =>
        new Promise((resolve) => {
          const sent = get({ host: HOST, port: 9191, agent: false }, (response) =>
            resolve(String(response.resume().statusCode)),
          );
          sent.on("error", (error) => resolve(error.message));
        });
      await eventually("web reaches db", request, (status) => status === "200");

      const traffic = { step: "start", count: 0, failures: [] as string[], isStopped: false };
      const sending = (async () => {
        while (!traffic.isStopped) {
          const status = await request();
          traffic.count += 1;
          if (status !== "200") traffic.failures.push(`${traffic.step}: ${status}`);
          await new Promise((resolve) => setTimeout(resolve, 5));
        }
      })();
      scope.use({ [Symbol.asyncDispose]: async () => void (traffic.isStopped = true) });
      const step = async (name: string, act: () => Promise<unknown>): Promise<void> => {
        traffic.step = name;
        await act();
        const end = traffic.count + 20;
        await eventually(
          "requests",
          async () => traffic.count,
          (count) => count >= end,
        );
      };
      const rotate = async (Provider: string, Config: object): Promise<void> => {
        const previous = await rootsOf();
        await send(HOST, "/v1/connect/ca/configuration", { Provider, Config });
        expect((await rootsOf()).ActiveRootID).not.toBe(previous.ActiveRootID);
        const chain = activeOf(await rootsOf()).IntermediateCerts?.join("") ?? "none";
        for (const [index, name] of SERVICES.entries()) {
          const hasNewLeaf = async (): Promise<boolean> => {
            const { CertPEM, SerialNumber } = await leafOf(name);
            const used = await (await fetch(`http://${HOST}:${19_000 + index}/certs`)).text();
            return CertPEM.endsWith(chain) && used.includes(SerialNumber.replaceAll(":", ""));
          };
          await eventually(`${name} has a certificate of the new root`, hasNewLeaf, Boolean);
        }
      };
      await step("to Vault", () => rotate("vault", withToken("mesh")));
      await step("another root", () =>
        rotate("vault", { ...withToken("mesh"), RootPKIPath: "mesh-root-2" }),
      );
      await step("sealed", async () => {
        await vault.call("PUT", "sys/seal");
        await expect(leafOf("new")).rejects.toThrow(
          `500 Vault at ${vault.address}: PUT mesh-dc1/sign/leaf-cert: 503 Vault is sealed`,
        );
        await leafOf("web");
      });
      await step("unsealed", () => vault.unseal().then(() => leafOf("new")));
      await step("unreachable", async () => {
        vault.disconnect();
        await expect(leafOf("newer")).rejects.toThrow(
          /500 Vault at .*: no response: .*connection refused/,
        );
        await leafOf("web");
      });
      await step("reachable", () => vault.connect().then(() => leafOf("newer")));
      await step("to the built-in provider", () => rotate("consul", {}));
      traffic.isStopped = true;
      await sending;
      console.log(`${traffic.count} requests, ${traffic.failures.length} failed`);
      expect(traffic.failures).toEqual([]);
    },
  );

  test(
    "Rollcall continues with the mounts and the intermediate of Consul 1.16, and Consul with Rollcall's root",
    { tags: ["consul-1_16"] },
    async () => {
      await createPolicy("move", "mesh-ca.hcl", "mesh-mounts.hcl", "mesh-rotation.hcl");
      await vault.call("PUT", "sys/policy/move-all", {
        policy: 'path "move-*" { capabilities = ["create", "read", "update", "delete"] }',
      });
      await vault.call("PUT", "auth/userpass/users/consul", {
        password: "p",
        policies: ["move", "move-all"],
      });
      const settings = `-hcl=connect { ca_provider = "vault" ca_config {
      address = "${vault.address}" root_pki_path = "move-root/" intermediate_pki_path = "move-dc1" leaf_cert_ttl = "24h"
      auth_method { type = "userpass" mount_path = "userpass" params = { username = "consul" password = "p" } } } }`;
      await using cluster = await startCluster({
        servers: [{ address: HOST, implementation: "consul-1.16", flags: [settings] }],
        flags: [
          '-hcl=performance { raft_multiplier = 5 } autopilot { server_stabilization_time = "0s" }',
        ],
      });
      const first = await eventually("Consul signs", () => leafOf("a"), Boolean);
      const before = await rootsOf();
      const rollcall = cluster.addServer();
      await cluster.waitForVoters();
      const transferTo = async (server: AgentProcess): Promise<void> => {
        const transfer = async (): Promise<AgentProcess> => {
          const leader = await cluster.waitForLeader();
          if (leader !== server) {
            await leader.request("/v1/operator/raft/transfer-leader", { method: "POST" });
          }
          return leader;
        };
        await eventually(`${server.name} leads`, transfer, (leader) => leader === server);
      };
      await transferTo(rollcall);
      const { RootCert } = activeOf(before);
      for (const address of [HOST, rollcall.address]) {
        const { CertPEM } = await leafOf("b", address);
        await expectTrusted(CertPEM, RootCert);
        expect(new X509Certificate(CertPEM).issuer).toBe(new X509Certificate(first.CertPEM).issuer);
      }
      expect(await rootsOf(rollcall.address)).toEqual(before);

      const { Config } = await send<{ Config: object }>(
        rollcall.address,
        "/v1/connect/ca/configuration",
      );
      await send(rollcall.address, "/v1/connect/ca/configuration", {
        Provider: "vault",
        Config: { ...Config, RootPKIPath: "move-root-2" },
      });
      const rotated = activeOf(await rootsOf(rollcall.address));
      await expectTrusted((await leafOf("c", rollcall.address)).CertPEM, RootCert);
      await transferTo(cluster.agent(HOST));
      const { CertPEM } = await eventually("Consul signs", () => leafOf("d"), Boolean);
      await expectTrusted(CertPEM, rotated.RootCert);
      expect((await rootsOf()).ActiveRootID).toBe(rotated.ID);
    },
  );
});
