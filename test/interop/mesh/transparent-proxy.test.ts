/**
 * Real Envoys as transparent proxies. Each service has its own network namespace, whose connections
 * iptables redirects.
 *
 * @module-tag root-namespaces
 * @module-tag iptables
 * @module-tag envoy
 * @module-tag curl
 * @module-tag dig
 * @module-tag extended
 */
import { createServer } from "node:http";
import { createServer as createSecureServer } from "node:https";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { Mesh } from "../../../src/mesh/xds/testkit.ts";
import { Machines } from "../harness/machines.ts";
import {
  eventually,
  nextPort,
  Program,
  ROLLCALL,
  run,
  type AgentProcess,
} from "../harness/index.ts";
import { startEnvoy } from "./envoy-process.ts";
import { startMeshAgent } from "./mesh-agent.ts";

/** Envoy runs as root, whose connections are not redirected. Clients run as this user. */
const CLIENT = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"];

describe("transparent proxies", () => {
  let machines: Machines;
  /** It has the test's own address on the network of the namespaces. */
  let agent: AgentProcess;
  const programs: Program[] = [];
  const outside = createServer((_, response) => response.end("outside"));
  const servers: { close(): unknown }[] = [outside];
  let apiUrl = "";

  async function put(path: string, body: object): Promise<void> {
    const response = await agent.request(path, { method: "PUT", body: JSON.stringify(body) });
    expect(response.status, response.body).toBe(200);
  }

  async function startSidecar(Name: string, Proxy: object): Promise<void> {
    const Checks = [{ Name: "up", TTL: "1h", Status: "passing" }];
    const Connect = { SidecarService: { Checks, Proxy } };
    await put("/v1/agent/service/register", {
      Name,
      Address: machines.address(Name),
      Port: 8080,
      Connect,
    });
    const connect = [...machines.commandPrefix(Name), ROLLCALL, "connect"];
    const flags = [`-http-addr=${agent.address}:8500`, `-proxy-id=${Name}-sidecar-proxy`];
    programs.push(new Program([...connect, "envoy", ...flags, "--", "--concurrency", "1"]));
    const redirected = await run([
      ...connect,
      "redirect-traffic",
      ...flags,
      "-proxy-uid=0",
      `-consul-dns-ip=${agent.address}`,
      "-consul-dns-port=8600",
    ]);
    expect(redirected).toEqual({
      code: 0,
      stdout: "    Successfully applied traffic redirection rules\n",
      stderr: "",
    });
  }

  const runInWeb = async (...argv: readonly string[]): Promise<string> =>
    (await run([...machines.commandPrefix("web"), ...CLIENT, ...argv])).stdout.trim();
  const expectResponse = (url: string, expected: string, ...flags: string[]): Promise<string> =>
    eventually(
      `${url} responds with "${expected}"`,
      () => runInWeb("curl", "-qs", "--noproxy", "*", "-m", "5", ...flags, url),
      (text) => text === expected,
    );

  beforeAll(async () => {
    machines = await Machines.create(["web", "api"]);
    await run([
      ...machines.commandPrefix("web"),
      "ip",
      "route",
      "add",
      "default",
      "via",
      machines.hostAddress,
    ]);
    agent = await startMeshAgent({ address: machines.hostAddress });
    outside.listen(8081, agent.address);
    const api =
      'require("http").createServer((_, response) => response.end("api")).listen(8080, "127.0.0.1")';
    programs.push(new Program([...machines.commandPrefix("api"), process.execPath, "-e", api]));
    await put("/v1/config", { Kind: "proxy-defaults", Name: "global", Mode: "transparent" });
    await startSidecar("api", { TransparentProxy: { DialedDirectly: true } });
    await startSidecar("web", {});
    const address = await eventually(
      "api has a virtual IP",
      () => runInWeb("dig", "+short", `@${agent.address}`, "api.virtual.consul"),
      (text) => /^2[45]\d\./.test(text),
    );
    apiUrl = `http://${address}/`;
  });
  afterAll(async () => {
    await Promise.all(programs.map((program) => program.kill("SIGTERM")));
    for (const server of servers) server.close();
    await agent?.[Symbol.asyncDispose]();
    await machines?.[Symbol.asyncDispose]();
  });

  test("reach a service at its virtual IP, and at the address of an instance", async () => {
    await expectResponse(apiUrl, "api");
    await expectResponse(`http://${machines.address("api")}:8080/`, "api");
  });

  test("reach the new owner of a virtual IP that a proxy of its former owner still shows", async () => {
    const register = (Service: object) =>
      put("/v1/catalog/register", { Node: "other", Address: agent.address, Service });
    const Proxy = { DestinationServiceName: "cart" };
    const proxy = { Kind: "connect-proxy", Service: "cart-sidecar-proxy", Port: 1, Proxy };
    const addressOf = async (name: string): Promise<string> => {
      const { Chain } = (await agent.request(`/v1/discovery-chain/${name}`)).json() as {
        Chain: { AutoVirtualIPs: string[] };
      };
      return Chain.AutoVirtualIPs.join();
    };
    await register({ Service: "cart" });
    await register({ ...proxy, ID: "first" });
    const address = await addressOf("cart");
    await put("/v1/catalog/deregister", { Node: "other", ServiceID: "cart" });
    const Redirect = { Service: "api" };
    await put("/v1/config", { Kind: "service-resolver", Name: "pay", Redirect });
    await register({ ...proxy, ID: "second" });
    await register({ Service: "cart" });
    expect(await addressOf("pay")).toBe(address);
    const second = await addressOf("cart");
    await eventually(
      "web knows the new address of cart",
      () =>
        runInWeb(
          "curl",
          "-qs",
          "--noproxy",
          "*",
          "127.0.0.1:19000/config_dump?resource=dynamic_listeners",
        ),
      (text) => text.includes(`"${second}"`),
    );
    await expectResponse(`http://${address}/`, "api");
    await put("/v1/catalog/deregister", { Node: "other" });
    await agent.request("/v1/config/service-resolver/pay", { method: "DELETE" });
  });

  test("redirect inbound connections to the public listener, which refuses plain HTTP", async () => {
    const direct = await run([
      "curl",
      "-qs",
      "--noproxy",
      "*",
      "-m",
      "20",
      `http://${machines.address("api")}:8080/`,
    ]);
    // 7 would be a refused connection.
    expect([52, 56, 1]).toContain(direct.code);
  });

  test("follow intentions, also those with permissions", async () => {
    const intend = (source: object) =>
      put("/v1/config", {
        Kind: "service-intentions",
        Name: "api",
        Sources: [{ Name: "web", ...source }],
      });
    const hasCluster = async (): Promise<boolean> =>
      (await runInWeb("curl", "-qs", "--noproxy", "*", "127.0.0.1:19000/clusters")).includes(
        "api.default.dc1",
      );
    expect(await hasCluster()).toBe(true);
    await intend({ Action: "deny" });
    await eventually("api is no upstream", hasCluster, (has) => !has);
    await put("/v1/config", { Kind: "service-defaults", Name: "api", Protocol: "http" });
    await intend({ Permissions: [{ Action: "deny", HTTP: { PathPrefix: "/admin" } }] });
    await expectResponse(`${apiUrl}admin`, "RBAC: access denied");
    await expectResponse(apiUrl, "api");
  });

  test("reach a service behind a terminating gateway at its virtual IP", async () => {
    await put("/v1/agent/service/register", {
      Name: "billing",
      Address: agent.address,
      Port: 8081,
    });
    const gateway = [
      "-gateway=terminating",
      "-register",
      "-service=exit",
      `-address=${agent.address}:8443`,
    ];
    programs.push(startEnvoy(agent.address, 19_030, gateway));
    const Services = [{ Name: "billing" }];
    await put("/v1/config", { Kind: "terminating-gateway", Name: "exit", Services });
    const address = await eventually(
      "billing has a virtual IP",
      () => runInWeb("dig", "+short", `@${agent.address}`, "billing.virtual.consul"),
      (text) => /^2[45]\d\./.test(text),
    );
    await expectResponse(`http://${address}/`, "outside");
  });

  test("reach other addresses, unless MeshDestinationsOnly is set", async () => {
    await expectResponse(`http://${agent.address}:8081/`, "outside");
    await put("/v1/config", { Kind: "mesh", TransparentProxy: { MeshDestinationsOnly: true } });
    await expectResponse(`http://${agent.address}:8081/`, "");
    await expectResponse(apiUrl, "api");
  });

  test("reach destinations by address, by host and by the name in TLS", async () => {
    const { CertPEM: cert, PrivateKeyPEM: key } = (await Mesh.create(Date.now())).leaf("vault");
    const plain = createServer((_, response) => response.end("plain"));
    const secure = createSecureServer({ cert, key }, (_, response) => response.end("secure"));
    const [plainPort, securePort] = [nextPort(), nextPort()];
    servers.push(plain.listen(plainPort, "127.0.0.1"), secure.listen(securePort, "127.0.0.1"));
    for (const [Name, Protocol, address, Port] of [
      ["bank", "tcp", agent.address, 8081],
      ["shop", "http", "localhost", plainPort],
      ["vault", "tcp", "localhost", securePort],
    ]) {
      const Destination = { Addresses: [address], Port };
      await put("/v1/config", { Kind: "service-defaults", Name, Protocol, Destination });
    }
    await put("/v1/config", {
      Kind: "terminating-gateway",
      Name: "exit",
      Services: [{ Name: "*" }],
    });
    // Only the gateway can resolve the name.
    const elsewhere = ["--connect-to", "::203.0.113.1:"];
    await expectResponse(`http://${agent.address}:8081/`, "outside");
    await expectResponse(`http://localhost:${plainPort}/`, "plain", ...elsewhere);
    await expectResponse(`https://localhost:${securePort}/`, "secure", "--insecure", ...elsewhere);
    // A service keeps all ports of its virtual IP.
    await expectResponse(apiUrl.replace(/\/$/, `:${plainPort}/`), "api");
    const Sources = [{ Name: "web", Action: "deny" }];
    await put("/v1/config", { Kind: "service-intentions", Name: "bank", Sources });
    await expectResponse(`http://${agent.address}:8081/`, "");
  });

  test("accept plain text only while mutual TLS is permissive", async () => {
    const url = `http://${machines.address("api")}:8080/`;
    const request = async () =>
      (await run(["curl", "-qs", "--noproxy", "*", "-m", "5", url])).stdout;
    await put("/v1/config", { Kind: "mesh", AllowEnablingPermissiveMutualTLS: true });
    for (const [MutualTLSMode, body] of [
      ["permissive", "api"],
      ["strict", ""],
    ]) {
      await put("/v1/config", {
        Kind: "service-defaults",
        Name: "api",
        Protocol: "http",
        MutualTLSMode,
      });
      await eventually(`plain text gets "${body}"`, request, (text) => text === body);
      await expectResponse(`${apiUrl}admin`, "RBAC: access denied");
    }
  });
});
