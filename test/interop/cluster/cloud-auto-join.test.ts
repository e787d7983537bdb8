/**
 * Servers find each other through stand-ins of the EC2 and Kubernetes APIs, and with multicast DNS.
 *
 * @module-tag extended
 */
import { readFileSync, writeFileSync } from "node:fs";
import { createServer, type RequestListener, type Server } from "node:http";
import { createServer as createTlsServer } from "node:https";
import type { AddressInfo } from "node:net";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import {
  AgentProcess,
  Certificates,
  Cluster,
  fetchRaftServers,
  nextAddress,
  Program,
  PROGRAMS,
  run,
  tagsOf,
} from "../harness/index.ts";
import { Machines } from "../harness/machines.ts";

const API_ADDRESS = nextAddress();
const IMPLEMENTATIONS = ["rollcall", "consul-1.16"] as const;
const servers: Server[] = [];
afterAll(() => {
  for (const server of servers) server.close();
});

/** @returns `host:port` */
async function listen(server: Server): Promise<string> {
  servers.push(server);
  await new Promise<void>((resolve) => server.listen(0, API_ADDRESS, resolve));
  return `${API_ADDRESS}:${(server.address() as AddressInfo).port}`;
}

/**
 * Starts three servers that know only this entry of `retry_join`, and waits until they are one
 * cluster.
 */
async function formCluster(
  addresses: readonly string[],
  entry: string,
  env: Readonly<Record<string, string>> = {},
): Promise<string> {
  const members = addresses.map((address) => ({ address, env }));
  const { agents } = new Cluster({ servers: members, peers: () => [entry] });
  for (const agent of agents) {
    await expect
      .poll(() => fetchRaftServers(agent))
      .toMatchObject(addresses.map(() => ({ Voter: true })));
  }
  await Promise.all(agents.map((agent) => agent.kill("SIGKILL")));
  return agents.map(({ output }) => output).join("");
}

describe("EC2", () => {
  const addresses = [nextAddress(), nextAddress(), nextAddress()];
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

  test("three servers form a cluster, although the API fails at first", async () => {
    const api = `http://${await listen(createServer(respond))}`;
    const entry = `provider=aws tag_key=role tag_value=consul endpoint=${api}`;
    const env = { AWS_EC2_METADATA_SERVICE_ENDPOINT: api, AWS_MAX_ATTEMPTS: "1" };
    const log = await formCluster(addresses, entry, env);
    expect(log).toContain("Cannot discover address: error=");
    expect(log).toMatch(
      /discover-aws: POST http:\S+: 503 Service Unavailable: .*RequestLimitExceeded/,
    );
    expect(log).toContain(`Discovered servers: servers="${addresses.join(" ")}"`);
    expect(log).not.toMatch(/s3cret|s3ssion/);
  });
});

describe("Kubernetes", () => {
  const addresses = [nextAddress(), nextAddress(), nextAddress()];
  const pods = addresses.map((podIP) => ({ status: { phase: "Running", podIP } }));

  test("three servers form a cluster", async () => {
    using certificates = new Certificates();
    await certificates.createCa();
    await certificates.create("server");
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
  const addresses = [nextAddress(), nextAddress(), nextAddress()];
  const SERVERS = addresses.map((addr, i) => ({
    id: `s${i + 1}`,
    metadata: { role: i === 2 ? "web" : "consul" },
    addresses: { net: [{ addr, version: 4, "OS-EXT-IPS:type": "fixed" }] },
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

  for (const implementation of IMPLEMENTATIONS) {
    const tags = tagsOf(implementation);
    test(`${implementation} finds the servers with the same arguments`, { tags }, async () => {
      const api = await listen(createServer(respond));
      const login = `auth_url=http://${api}/v3 user_name=u password=p domain_name=d project_id=p1`;
      // oxlint-disable-next-line clusters/use-the-starter -- tests this flag of one agent
      const flags = [`-retry-join=provider=os tag_key=role tag_value=consul ${login}`];
      await using agent = new AgentProcess("dev", { implementation, flags });
      await expect.poll(() => agent.output).toContain(`servers="${addresses[0]} ${addresses[1]}"`);
    });
  }
});

describe("multicast DNS", { tags: ["root-namespaces"] }, () => {
  let machines: Machines;
  beforeAll(async () => {
    machines = await Machines.create(["server", "client"]);
    // Consul sends its query through the interface of this route.
    const route = ["ip", "route", "add", "224.0.0.0/4", "dev", "eth0"];
    await run([...machines.commandPrefix("client"), ...route]);
    return () => machines[Symbol.asyncDispose]();
  });

  for (const implementation of IMPLEMENTATIONS) {
    const tags = tagsOf(implementation);
    test(
      `${implementation} finds the service that another machine announces`,
      { tags },
      async () => {
        const address = machines.address("server");
        const script = fileURLToPath(new URL("mdns-responder.mjs", import.meta.url));
        await using responder = new Program([
          ...machines.commandPrefix("server"),
          process.execPath,
          script,
          address,
        ]);
        await expect.poll(() => responder.output).toContain("ready");
        await using agent = new AgentProcess("dev", {
          implementation,
          address: machines.address("client"),
          command: [...machines.commandPrefix("client"), PROGRAMS[implementation]],
          // oxlint-disable-next-line clusters/use-the-starter -- tests this flag of one agent
          flags: ["-retry-join=provider=mdns service=_consul._tcp timeout=1s v6=false"],
        });
        await expect
          .poll(() => agent.output.match(/Discovered servers:.*/g)?.join())
          .toContain(`${address}:8301`);
      },
    );
  }
});
