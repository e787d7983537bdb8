import { X509Certificate } from "node:crypto";
import { describe, expect, test } from "vitest";
import { issueRoot, readRoot } from "../../mesh/ca/index.ts";
import { keyWithLongExponent } from "../../mesh/csr/testkit.ts";
import { wallMsOf } from "../../encoding/go/index.ts";
import { Store } from "../state/index.ts";
import { mayNameServer } from "./certificate-authority.ts";
import { authorityUnderTest, requestFor, serviceUri, TRUST_DOMAIN } from "./testkit.ts";

const anyName = (): void => {};
const certificatesIn = (pem: string): X509Certificate[] =>
  (pem.match(/-----BEGIN[^]*?-----END CERTIFICATE-----/g) ?? []).map(
    (part) => new X509Certificate(part),
  );
type Tested = ReturnType<typeof authorityUnderTest>;

/** Does what is due now. */
async function maintainOnce({ authority, platform }: Tested): Promise<void> {
  const stopped = new AbortController();
  const maintenance = authority.maintain(stopped.signal);
  await platform.clock.settle();
  stopped.abort();
  await maintenance;
}
const sign = ({ authority }: Tested, service: string) =>
  authority.sign(requestFor({ uris: [serviceUri(service)] }), anyName);

describe("a new cluster", () => {
  test("gets a configuration, a key and an active root, once", async () => {
    const { authority, store } = authorityUnderTest();
    await Promise.all([authority.initialize(), authority.initialize()]);
    const { lastIndex } = store;
    await authority.initialize();
    expect(store.lastIndex).toBe(lastIndex);
    const { ActiveRootID, TrustDomain, Roots } = store.view().ca.publicRoots();
    const [root, ...others] = Roots ?? [];
    expect(others).toEqual([]);
    expect(TrustDomain).toBe(TRUST_DOMAIN);
    expect(root).toMatchObject({
      ID: ActiveRootID,
      Name: "Consul CA Primary Cert",
      ExternalTrustDomain: TRUST_DOMAIN.replace(".consul", ""),
      Active: true,
      PrivateKeyType: "ec",
      PrivateKeyBits: 256,
    });
    const certificate = new X509Certificate(root?.RootCert ?? "");
    expect(certificate.ca).toBe(true);
    expect(certificate.subject).toMatch(/^CN=pri-\w+\.consul\.ca\.11111111\.consul$/);
    expect(certificate.subjectAltName).toBe(`URI:spiffe://${TRUST_DOMAIN}`);
    expect(certificate.fingerprint.toLowerCase()).toBe(ActiveRootID);
    expect(root?.SerialNumber).toBe(BigInt(`0x${certificate.serialNumber}`));
  });

  test("refuses invalid settings, and keeps nothing of them", async () => {
    const initialConfig = { LeafCertTTL: "5m" };
    const { authority, store } = authorityUnderTest(new Store(), { initialConfig });
    await expect(authority.initialize()).rejects.toThrow(
      "error configuring provider: leaf cert TTL must be greater or equal than 1h0m0s",
    );
    expect(store.lastIndex).toBe(0);
  });
});

describe("a certificate", () => {
  test("has the names, usages and lifetime of Consul's", async () => {
    const tested = authorityUnderTest();
    const { platform, store } = tested;
    const issued = await sign(tested, "fx-web");
    const [leaf, ...others] = certificatesIn(issued.CertPEM);
    expect(others).toEqual([]);
    const { ca, subject, subjectAltName, keyUsage } = leaf ?? expect.fail("no certificate");
    expect({ ca, subject: subject || "", subjectAltName, keyUsage }).toEqual({
      ca: false,
      subject: "",
      subjectAltName: `URI:${serviceUri("fx-web")}`,
      keyUsage: ["1.3.6.1.5.5.7.3.2", "1.3.6.1.5.5.7.3.1"],
    });
    const issuedMs = Math.floor(platform.clock.wallMs() / 1000) * 1000;
    expect([issued.ValidAfter, issued.ValidBefore].map(wallMsOf)).toEqual([
      issuedMs - 60_000,
      issuedMs - 60_000 + 72 * 3_600_000,
    ]);
    expect(leaf?.validTo).toBe("Jan  3 23:59:00 2026 GMT");
    expect(issued).toMatchObject({
      SerialNumber: leaf?.serialNumber.toLowerCase(),
      PrivateKeyPEM: "",
      Service: "fx-web",
      ServiceURI: serviceUri("fx-web"),
      Agent: "",
      ModifyIndex: store.lastIndex,
    });
  });

  test("needs one write of the log for its serial number and its index", async () => {
    const { authority, store, platform } = authorityUnderTest();
    await authority.initialize();
    const proposed: string[] = [];
    const apply = ({ type }: { type: string }) => new Promise<never>(() => proposed.push(type));
    void sign(authorityUnderTest(store, { platform, apply }), "web");
    await platform.clock.settle();
    expect(proposed).toEqual(["ConnectCA", "ConnectCALeaf"]);
  });

  test.each([70, 3000])("of a gateway has its %i hosts", async (length) => {
    const { authority } = authorityUnderTest();
    const dnsNames = Array.from({ length }, (_, at) => `host-${at}.shop.example.com`);
    const issued = await authority.sign(
      requestFor({ uris: [serviceUri("in")], dnsNames }),
      () => {},
    );
    const [leaf] = certificatesIn(issued.CertPEM);
    expect(dnsNames.filter((name) => !leaf?.subjectAltName?.includes(name))).toEqual([]);
  });

  test("of a client agent has the trust domain that the agent does not know yet", async () => {
    const { authority } = authorityUnderTest();
    const csr = requestFor({
      uris: ["spiffe://unknown/agent/client/dc/dc1/id/Web1"],
      dnsNames: ["localhost", "web1.example"],
      ipAddresses: ["10.0.0.7"],
    });
    const names: unknown[] = [];
    const { CertPEM, Agent, AgentURI } = await authority.sign(csr, (id) => names.push(id));
    expect(Agent).toBe("Web1");
    expect(AgentURI).toBe(`spiffe://${TRUST_DOMAIN}/agent/client/dc/dc1/id/Web1`);
    expect(names).toEqual([
      { kind: "agent", trustDomain: TRUST_DOMAIN, datacenter: "dc1", node: "Web1" },
    ]);
    const [leaf] = certificatesIn(CertPEM);
    expect(leaf?.subjectAltName).toBe(
      `DNS:localhost, DNS:web1.example, IP Address:10.0.0.7, URI:${AgentURI}`,
    );
  });

  test.each([
    ["agent/server/dc/dc1", "ServerURI", ""],
    ["gateway/mesh/dc/dc1", "KindURI", "mesh-gateway"],
  ])("for %s has the %s", async (path, field, Kind) => {
    const uri = `spiffe://${TRUST_DOMAIN}/${path}`;
    const dnsNames = Kind === "" ? [`server.dc1.peering.${TRUST_DOMAIN}`] : [];
    const csr = requestFor({ uris: [uri], dnsNames });
    const issued = await authorityUnderTest().authority.sign(csr, anyName);
    expect(issued).toMatchObject({ [field]: uri, Kind, Service: "", Agent: "" });
  });

  test("is refused after the root has expired", async () => {
    const tested = authorityUnderTest();
    await tested.authority.initialize();
    await tested.platform.clock.run(87_601 * 3_600_000);
    await expect(sign(tested, "web")).rejects.toThrow("the CA's certificate expired on");
  });

  const uri = serviceUri("web");
  test.each([
    ["no URI", { dnsNames: ["web.example"] }, "invalid number of URIs: 0"],
    ["two URIs", { uris: [uri, uri] }, "invalid number of URIs: 2"],
    [
      "another trust domain",
      { uris: [uri.replace("1111", "2222")] },
      `SPIFFE ID in CSR from a different trust domain: 22221111-2222-3333-4444-555555555555.consul, we are ${TRUST_DOMAIN}`,
    ],
    [
      "another datacenter",
      { uris: [uri.replace("dc/dc1", "dc/dc2")] },
      "SPIFFE ID in CSR from a different datacenter: dc2, we are dc1",
    ],
    [
      "a server of another cluster",
      { uris: ["spiffe://a.consul/agent/server/dc/dc1"] },
      "trust domain",
    ],
    [
      "the name of a server",
      { uris: [uri], dnsNames: ["Server.dc1.consul"] },
      "CSR must not have the name of a server: Server.dc1.consul",
    ],
    ...["gateway/mesh/dc/dc1", "agent/client/dc/dc1/id/n"].map((path): [string, object, string] => [
      `${path} with the name by which peers know the servers`,
      {
        uris: [`spiffe://${TRUST_DOMAIN}/${path}`],
        dnsNames: [`server.dc2.peering.${TRUST_DOMAIN}`],
      },
      "CSR must not have the name of a server",
    ]),
  ])("is refused for %s", async (_, names, error) => {
    const { authority, store } = authorityUnderTest();
    await authority.initialize();
    const { lastIndex } = store;
    await expect(authority.sign(requestFor(names), anyName)).rejects.toThrow(error);
    expect(store.lastIndex).toBe(lastIndex);
  });

  test("is refused if the caller may not have the name", async () => {
    const { authority } = authorityUnderTest();
    const deny = (): never => {
      throw new Error("Permission denied");
    };
    const csr = requestFor({ uris: [uri] });
    await expect(authority.sign(csr, deny)).rejects.toThrow("Permission denied");
  });
});

test.each([
  ["server.dc1.consul", true],
  ["SERVER.dc2.Consul.", true],
  ["node1.server.dc1.consul", true],
  ["*.dc1.consul", true],
  ["s*.dc1.consul", true],
  ["*.*.dc1.consul", true],
  ["*.*.*", true],
  ["*.ingress.consul", false],
  ["*.ingress.dc1.consul", false],
  ["*.example.com", false],
  ["web1.node.dc1.consul", false],
  ["server.dc1.example", false],
  ["localhost", false],
])("%s names a server: %s", (name, expected) => {
  expect(mayNameServer(name, "consul.")).toBe(expected);
});

test("signs 50 certificates a second, and lets requests wait for half a second", async () => {
  const tested = authorityUnderTest();
  await tested.authority.initialize();
  const settled: string[] = [];
  const requests = Array.from({ length: 40 }, () =>
    sign(tested, "web").then(
      () => settled.push("signed"),
      (error: Error) => settled.push(error.message),
    ),
  );
  await tested.platform.clock.run(1000);
  await Promise.all(requests);
  const refusals = settled.filter((result) => result !== "signed");
  expect(refusals).toEqual(Array.from({ length: 14 }, () => "Rate limit reached, try again later"));
});

describe("a rotation", () => {
  const rotation = {
    Provider: "consul",
    State: null,
    ForceWithoutCrossSigning: false,
    ModifyIndex: 0,
  };

  test("to another type of key has a root that the previous one signed, and keeps that until its certificates expire", async () => {
    const tested = authorityUnderTest();
    const { authority, store, platform } = tested;
    await authority.initialize();
    const before = store.view().ca.publicRoots();
    await authority.configure({
      ...rotation,
      Config: { PrivateKeyType: "ec", PrivateKeyBits: 384 },
    });
    const after = store.view().ca.publicRoots();
    expect(after.Roots).toHaveLength(2);
    expect(after.ActiveRootID).not.toBe(before.ActiveRootID);
    expect(after.TrustDomain).toBe(before.TrustDomain);

    const [leaf, crossSigned] = certificatesIn((await sign(tested, "web")).CertPEM);
    const rootOf = ({ ActiveRootID, Roots }: typeof before): X509Certificate =>
      new X509Certificate(Roots?.find(({ ID }) => ID === ActiveRootID)?.RootCert ?? "");
    expect(leaf?.verify(rootOf(after).publicKey)).toBe(true);
    expect(leaf?.checkIssued(crossSigned as X509Certificate)).toBe(true);
    expect(crossSigned?.verify(rootOf(before).publicKey)).toBe(true);
    expect(crossSigned?.checkIssued(rootOf(before))).toBe(true);

    await platform.clock.run(143 * 3_600_000);
    await maintainOnce(tested);
    expect(store.view().ca.roots()).toHaveLength(2);
    await platform.clock.run(2 * 3_600_000);
    await maintainOnce(tested);
    expect(
      store
        .view()
        .ca.publicRoots()
        .Roots?.map(({ ID }) => ID),
    ).toEqual([after.ActiveRootID]);
  });

  test("that is forced has no root that the previous one signed", async () => {
    const tested = authorityUnderTest();
    const Config = { PrivateKeyBits: 384 };
    await tested.authority.configure({ ...rotation, Config, ForceWithoutCrossSigning: true });
    expect(certificatesIn((await sign(tested, "web")).CertPEM)).toHaveLength(1);
  });

  test("needs another key: other settings keep the root", async () => {
    const { authority, store } = authorityUnderTest();
    await authority.configure({ ...rotation, Config: { PrivateKeyBits: 384 } });
    const { ActiveRootID } = store.view().ca.publicRoots();
    for (const Config of [{ PrivateKeyBits: 384, LeafCertTTL: "24h" }, { privatekeybits: "384" }]) {
      await authority.configure({ ...rotation, Config });
      expect(store.view().ca.publicRoots().ActiveRootID).toBe(ActiveRootID);
      expect(store.view().ca.configuration()?.Config).toMatchObject(Config);
    }
  });

  test("uses the operator's root and key, whose placeholder keeps them", async () => {
    const other = authorityUnderTest();
    await other.authority.initialize();
    const { PrivateKey = "", RootCert = "" } = other.store.view().ca.providerStates()[0] ?? {};

    const { authority, store } = authorityUnderTest();
    await authority.initialize();
    const Config = { PrivateKey, RootCert };
    await authority.configure({ ...rotation, Config });
    const active = store
      .view()
      .ca.roots()
      .find(({ Active }) => Active);
    expect(active?.RootCert).toBe(RootCert);
    expect(store.view().ca.providerStates()).toHaveLength(1);

    await authority.configure({
      ...rotation,
      Config: { PrivateKey: "<hidden>", RootCert, LeafCertTTL: "24h" },
    });
    expect(store.view().ca.roots()).toHaveLength(2);
    expect(store.view().ca.configuration()?.Config).toMatchObject({
      PrivateKey,
      LeafCertTTL: "24h",
    });
  });

  test("to RSA stores the size of the key, without which a Consul leader would refuse the settings", async () => {
    const { authority, store } = authorityUnderTest();
    await authority.configure({ ...rotation, Config: { PrivateKeyType: "rsa" } });
    expect(store.view().ca.configuration()?.Config).toEqual({
      PrivateKeyType: "rsa",
      PrivateKeyBits: 2048,
    });
  });

  test("gives a new root the lifetime RootCertTTL", async () => {
    const { authority, store } = authorityUnderTest();
    await authority.configure({
      ...rotation,
      Config: { PrivateKeyBits: 384, RootCertTTL: "9000h" },
    });
    const root = readRoot(
      store
        .view()
        .ca.roots()
        .find(({ Active }) => Active)?.RootCert ?? "",
    );
    expect(root.notAfterMs - root.notBeforeMs).toBe(9000 * 3_600_000);
  });

  test.each([
    [{ Provider: "zz" }, 'could not initialize provider: unknown CA provider "zz"'],
    [
      { Provider: "aws-pca" },
      'unknown CA provider "aws-pca": only "consul" and "vault" are supported',
    ],
    [{ Config: { RootCertTTL: "100h" } }, "root cert TTL is set and is not greater"],
    [{ Config: { RootCert: "junk" } }, "must provide a private key when providing a root cert"],
    [{ State: { a: "b" } }, "CA Provider State is read-only"],
    [{ Config: { PrivateKey: "junk" } }, "error configuring provider: error parsing private key"],
    [{ Config: { PrivateKeyType: "dsa" } }, "private key type must be either 'ec' or 'rsa'"],
    [{ Config: { PrivateKeyBits: 100 } }, "EC key length must be one of (224, 256, 384, 521) bits"],
    [{ Config: { CSRMaxPerSecond: "x" } }, "error decoding config"],
    [{ ModifyIndex: 99 }, "ModifyIndex did not match existing"],
  ])("to %o is refused, and changes nothing", async (change, error) => {
    const { authority, store } = authorityUnderTest();
    await authority.initialize();
    const { lastIndex } = store;
    await expect(authority.configure({ ...rotation, Config: null, ...change })).rejects.toThrow(
      error,
    );
    expect(store.lastIndex).toBe(lastIndex);
  });
});

test("signs the authority of another datacenter, which cannot create further ones", async () => {
  const { authority, store } = authorityUnderTest();
  const pem = await authority.signIntermediate(requestFor({ uris: [`spiffe://${TRUST_DOMAIN}`] }));
  const [intermediate] = certificatesIn(pem);
  const [root] = certificatesIn(store.view().ca.roots()[0]?.RootCert ?? "");
  expect(intermediate?.ca).toBe(true);
  expect(intermediate?.checkIssued(root as X509Certificate)).toBe(true);
  await expect(
    authority.signIntermediate(requestFor({ uris: [serviceUri("web")] })),
  ).rejects.toThrow("must have the name");
});

test("refuses a root certificate whose key has a long exponent", () => {
  const issue = { commonName: "root", trustDomain: TRUST_DOMAIN, serialNumber: 1, nowMs: 1e12 };
  const root = issueRoot(keyWithLongExponent(), issue, 1000);
  expect(() => readRoot(root)).toThrow("the public key is too large");
});
