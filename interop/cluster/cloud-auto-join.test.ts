/** Servers find each other through stand-ins of the EC2 and Kubernetes APIs, and with multicast DNS. */
import { readFileSync, writeFileSync } from "node:fs";
import { createServer, type RequestListener, type Server } from "node:http";
import { createServer as createTlsServer } from "node:https";
import type { AddressInfo } from "node:net";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { Certificates } from "../harness/certificates.ts";
import { findNamespaceError, Machines } from "../harness/machines.ts";
import { ServerFleet, waitForLeader, waitForVoters } from "../harness/server-fleet.ts";
import { eventually, Program, ROLLCALL, run } from "../harness/testkit.ts";

const API_ADDRESS = "127.0.47.1";
const certificates = new Certificates();
const servers: Server[] = [];
afterAll(() => {
  for (const server of servers) server.close();
  certificates[Symbol.dispose]();
});

/** @returns `host:port` */
async function listen(server: Server): Promise<string> {
  servers.push(server);
  await new Promise<void>((resolve) => server.listen(0, API_ADDRESS, resolve));
  return `${API_ADDRESS}:${(server.address() as AddressInfo).port}`;
}

/** Starts three servers that know only this entry of `retry_join`, and waits until they are one cluster. */
async function formCluster(addresses: readonly string[], entry: string): Promise<string> {
  await using fleet = new ServerFleet(["-bootstrap-expect=3", `-retry-join=${entry}`]);
  const names = addresses.map((_, i) => `s${i + 1}`);
  for (const [i, address] of addresses.entries()) {
    fleet.start({ name: names[i] ?? "", address, implementation: "rollcall" });
  }
  const leader = await waitForLeader(addresses);
  await waitForVoters(leader, names);
  return names.map((name) => fleet.program(name).output).join("");
}

describe("EC2", () => {
  const addresses = ["127.0.47.11", "127.0.47.12", "127.0.47.13"];
  const METADATA: Readonly<Record<string, string>> = {
    "PUT /latest/api/token": "imds-token",
    "GET /latest/meta-data/iam/security-credentials/": "consul",
    "GET /latest/meta-data/iam/security-credentials/consul":
      '{"AccessKeyId":"AK","SecretAccessKey":"s3cret","Token":"s3ssion"}',
    "GET /latest/dynamic/instance-identity/document": '{"region":"eu-west-1"}',
  };
  const instances = addresses.map(
    (address, i) => `<item><instancesSet><item><instanceId>i-${i}</instanceId>
      <privateIpAddress>${address}</privateIpAddress></item></instancesSet></item>`,
  );
  let failureCount = 0;
  const respond: RequestListener = (request, response) => {
    const { method, url, headers } = request;
    const metadata = METADATA[`${method} ${url}`];
    if (metadata !== undefined) {
      const isAllowed = method === "PUT" || headers["x-aws-ec2-metadata-token"] === "imds-token";
      response.writeHead(isAllowed ? 200 : 401).end(metadata);
      return;
    }
    let body = "";
    request.on("data", (chunk: Buffer) => (body += chunk.toString()));
    request.on("end", () => {
      const query = new URLSearchParams(body);
      const isSelected = query.get("Filter.1.Name") === "tag:role";
      const isSigned = headers["x-amz-security-token"] === "s3ssion";
      if (failureCount < 3 || !isSelected || !isSigned) {
        failureCount += 1;
        response.writeHead(503).end("<Response><Errors>RequestLimitExceeded</Errors></Response>");
        return;
      }
      response.end(
        `<DescribeInstancesResponse><reservationSet>${instances.join("")}</reservationSet></DescribeInstancesResponse>`,
      );
    });
  };

  test(
    "three servers form a cluster, although the API fails at first",
    { timeout: 60_000 },
    async () => {
      const api = `http://${await listen(createServer(respond))}`;
      process.env["AWS_EC2_METADATA_SERVICE_ENDPOINT"] = api;
      const entry = `provider=aws tag_key=role tag_value=consul endpoint=${api}`;
      const log = await formCluster(addresses, entry);
      expect(log).toContain("Cannot discover address: error=");
      expect(log).toMatch(
        /discover-aws: POST http:\S+: 503 Service Unavailable: .*RequestLimitExceeded/,
      );
      expect(log).toContain(`Discovered servers: servers="${addresses.join(" ")}"`);
      expect(log).not.toMatch(/s3cret|s3ssion/);
    },
  );
});

describe("Kubernetes", () => {
  const addresses = ["127.0.47.21", "127.0.47.22", "127.0.47.23"];
  const pods = addresses.map((podIP) => ({ status: { phase: "Running", podIP } }));

  beforeAll(async () => {
    await certificates.createCa();
    await certificates.create("server");
  });

  test("three servers form a cluster", { timeout: 60_000 }, async () => {
    const read = (name: string): string => readFileSync(certificates.path(name), "utf8");
    const options = {
      cert: read("dc1-server-consul-0.pem"),
      key: read("dc1-server-consul-0-key.pem"),
    };
    const api = createTlsServer(options, ({ url = "", headers }, response) => {
      const { pathname, searchParams } = new URL(url, "https://api");
      const isAllowed =
        headers.authorization === "Bearer s3cret" &&
        pathname === "/api/v1/namespaces/consul/pods" &&
        searchParams.get("labelSelector") === "app=consul,component=server";
      response.writeHead(isAllowed ? 200 : 403).end(JSON.stringify({ items: pods }));
    });
    const kubeconfig = certificates.path("kubeconfig");
    writeFileSync(
      kubeconfig,
      `apiVersion: v1
kind: Config
current-context: main
contexts:
  - name: main
    context:
      cluster: c
      user: u
clusters:
  - name: c
    cluster:
      server: https://${await listen(api)}
      certificate-authority: consul-agent-ca.pem
      tls-server-name: server.dc1.consul
users:
  - name: u
    user:
      token: s3cret
`,
    );
    const selector = 'label_selector="app=consul,component=server"';
    const entry = `provider=k8s namespace=consul ${selector} kubeconfig=${kubeconfig}`;
    const log = await formCluster(addresses, entry);
    expect(log).toContain(`Discovered servers: servers="${addresses.join(" ")}"`);
    expect(log).not.toContain("s3cret");
  });
});

describe("OpenStack", () => {
  const SERVERS = [1, 2, 3].map((id) => ({
    id: `s${id}`,
    metadata: { role: id === 3 ? "web" : "consul" },
    addresses: { net: [{ addr: `127.0.47.3${id}`, version: 4, "OS-EXT-IPS:type": "fixed" }] },
  }));
  const respond: RequestListener = ({ method, url = "", headers }, response) => {
    const { pathname } = new URL(url, "http://api");
    response.setHeader("content-type", "application/json");
    if (`${method} ${pathname}` === "POST /v3/auth/tokens") {
      const compute = { interface: "public", region: "RegionOne", region_id: "RegionOne" };
      const endpoints = [{ ...compute, url: `http://${headers.host}/compute/v2.1` }];
      const token = {
        expires_at: "2099-01-01T00:00:00.000000Z",
        catalog: [{ type: "compute", endpoints }],
      };
      response.writeHead(201, { "x-subject-token": "s3cret" }).end(JSON.stringify({ token }));
      return;
    }
    const isAllowed =
      headers["x-auth-token"] === "s3cret" && pathname === "/compute/v2.1/servers/detail";
    response.writeHead(isAllowed ? 200 : 403).end(JSON.stringify({ servers: SERVERS }));
  };

  test.each([
    ["rollcall", ROLLCALL, "127.0.47.31"],
    ["consul", "consul", "127.0.47.32"],
  ])(
    "%s finds the servers with the same arguments",
    { timeout: 60_000 },
    async (_, agent, address) => {
      const api = await listen(createServer(respond));
      const login = `auth_url=http://${api}/v3 user_name=u password=p domain_name=d project_id=p1`;
      await using client = new Program([
        agent,
        "agent",
        "-dev",
        `-bind=${address}`,
        `-client=${address}`,
        "-retry-interval=1s",
        `-retry-join=provider=os tag_key=role tag_value=consul ${login}`,
      ]);
      await eventually(
        "the agent has found the servers",
        async () => client.output,
        (text) => text.includes('servers="127.0.47.31 127.0.47.32"'),
        15_000,
      );
    },
  );
});

const namespaceError = await findNamespaceError();
if (namespaceError !== undefined) {
  console.log(`SKIPPED: multicast DNS needs network namespaces: ${namespaceError}`);
}

describe.skipIf(namespaceError !== undefined)("multicast DNS", () => {
  let machines: Machines;
  beforeAll(async () => {
    machines = await Machines.create(["server", "client"]);
    // Consul sends its query through the interface of this route.
    const route = ["ip", "route", "add", "224.0.0.0/4", "dev", "eth0"];
    await run([...machines.commandPrefix("client"), ...route]);
  });
  afterAll(() => machines[Symbol.asyncDispose]());

  test.each([
    ["rollcall", ROLLCALL],
    ["consul", "consul"],
  ])(
    "%s finds the service that another machine announces",
    { timeout: 60_000 },
    async (_, agent) => {
      const address = machines.address("server");
      const script = fileURLToPath(new URL("mdns-responder.mjs", import.meta.url));
      await using responder = new Program([
        ...machines.commandPrefix("server"),
        process.execPath,
        script,
        address,
      ]);
      await eventually(
        "the responder listens",
        async () => responder.output,
        (text) => text !== "",
      );
      await using client = new Program([
        ...machines.commandPrefix("client"),
        agent,
        "agent",
        "-dev",
        `-bind=${machines.address("client")}`,
        "-retry-interval=1s",
        "-retry-join=provider=mdns service=_consul._tcp timeout=1s v6=false",
      ]);
      await eventually(
        "the agent has found the service",
        async () => client.output,
        (text) => /Discovered servers:.*/.exec(text)?.[0].includes(`${address}:8301`) === true,
        30_000,
      );
    },
  );
});
