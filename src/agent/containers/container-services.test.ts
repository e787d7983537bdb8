import { describe, expect, test } from "vitest";
import { SECOND } from "../../encoding/go/index.ts";
import { servicesOfContainer, withContainerHealth, type Container } from "./container-services.ts";

const PUBLISHED = { IP: "0.0.0.0", PrivatePort: 80, PublicPort: 8080, Type: "tcp" };

const container = (
  Labels: Readonly<Record<string, string>>,
  fields: Partial<Container> = {},
): Container => ({
  Id: "0123456789abcdef",
  Names: ["/web.1"],
  Ports: [PUBLISHED],
  Labels,
  ...fields,
});

const OWN_PORT = { SERVICE_NAME: "web", SERVICE_PORT: "80" };
const inNetwork = (NetworkMode: string, addresses = {}): Container =>
  container(OWN_PORT, {
    Ports: [],
    HostConfig: { NetworkMode },
    NetworkSettings: { Networks: { [NetworkMode]: addresses } },
  });
const OTHERS = [
  { ...inNetwork("bridge", { IPAddress: "172.17.0.9" }), Id: "bridged" },
  { ...inNetwork("host"), Id: "hosted" },
];

const HOST = { nodeName: "n1", checkAddress: "10.0.0.7", containers: [] };

/** Returns `id name address:port` of each service. */
const endpointsOf = (given: Container): string[] =>
  servicesOfContainer(given, { ...HOST, containers: [given, ...OTHERS] }).services.map(
    ({ ID, Name, Address, Port }) => `${ID} ${Name} ${Address}:${Port}`,
  );

describe("the services of a container", () => {
  test.each<[string, Container, string[]]>([
    ["no label", container({}), []],
    ["another label", container({ SERVICE_TAGS: "a" }), []],
    ["SERVICE_NAME", container({ SERVICE_NAME: "web" }), ["n1:web.1:80 web :8080"]],
    ["SERVICE_IGNORE", container({ SERVICE_NAME: "web", SERVICE_IGNORE: "true" }), []],
    [
      "a port published for IPv4 and IPv6",
      container({ SERVICE_NAME: "web" }, { Ports: [PUBLISHED, { ...PUBLISHED, IP: "::" }] }),
      ["n1:web.1:80 web :8080"],
    ],
    [
      "a port published on one address",
      container({ SERVICE_NAME: "web" }, { Ports: [{ ...PUBLISHED, IP: "10.0.0.1" }] }),
      ["n1:web.1:80 web 10.0.0.1:8080"],
    ],
    [
      "a port published on loopback and on another address",
      container(
        { SERVICE_NAME: "web" },
        {
          Ports: [
            { ...PUBLISHED, IP: "127.0.0.1" },
            { ...PUBLISHED, IP: "10.0.0.1" },
          ],
        },
      ),
      ["n1:web.1:80 web 10.0.0.1:8080"],
    ],
    [
      "two ports, of which one has a name and an ID",
      container(
        { SERVICE_NAME: "web", SERVICE_53_NAME: "dns", SERVICE_53_ID: "d" },
        { Ports: [PUBLISHED, { PrivatePort: 53, PublicPort: 53, Type: "udp" }] },
      ),
      ["n1:web.1:80 web-80 :8080", "d dns :53"],
    ],
    [
      "SERVICE_PORT without a published port",
      container(
        { SERVICE_NAME: "web", SERVICE_PORT: "80" },
        { Ports: [], NetworkSettings: { Networks: { a: null, b: { IPAddress: "172.17.0.2" } } } },
      ),
      ["n1:web.1:80 web 172.17.0.2:80"],
    ],
    ["no address", inNetwork("bridge", { IPAddress: "" }), []],
    ["no network", inNetwork("none"), []],
    [
      "only IPv6",
      inNetwork("six", { IPAddress: "", GlobalIPv6Address: "fd00::2" }),
      ["n1:web.1:80 web fd00::2:80"],
    ],
    ["the network of the host", inNetwork("host"), ["n1:web.1:80 web :80"]],
    ["a shared network", inNetwork("container:bridged"), ["n1:web.1:80 web 172.17.0.9:80"]],
    ["a shared network of the host", inNetwork("container:hosted"), ["n1:web.1:80 web :80"]],
    ["the network of a container that has ended", inNetwork("container:ended"), []],
  ])("with %s", (_title, given, expected) => {
    expect(endpointsOf(given)).toStrictEqual(expected);
  });

  test("have tags, metadata and a check from their labels", () => {
    const { services, problems } = servicesOfContainer(
      container({
        SERVICE_NAME: "web",
        SERVICE_TAGS: "a, b\\,c",
        SERVICE_REGION: "us",
        SERVICE_80_REGION: "eu",
        SERVICE_CHECK_HTTP: "health",
        SERVICE_CHECK_INTERVAL: "5s",
        SERVICE_CHECK_TIMEOUT: "soon",
      }),
      HOST,
    );
    expect(services).toMatchObject([
      {
        Tags: ["a", "b,c"],
        Meta: { region: "eu", "external-source": "docker", "container-id": "0123456789ab" },
        Checks: [{ HTTP: "http://10.0.0.7:8080/health", Interval: 5 * SECOND, Timeout: 0 }],
      },
    ]);
    expect(problems).toStrictEqual(['SERVICE_CHECK_TIMEOUT: invalid duration "soon"; using 0s']);
  });

  test.each(["TCP", "GRPC", "HTTP", "HTTPS", "TTL", "SCRIPT"])(
    "have no check if SERVICE_CHECK_%s is false",
    (kind) => {
      const label = `SERVICE_CHECK_${kind}`;
      for (const labels of [
        { [label]: "false" },
        { [label]: "" },
        { [label]: "true", [`SERVICE_80_CHECK_${kind}`]: "False" },
      ]) {
        const found = servicesOfContainer(container({ SERVICE_NAME: "web", ...labels }), HOST);
        expect(found).toMatchObject({ services: [{ Checks: [] }], problems: [] });
      }
    },
  );

  test("have the next kind of check if one is turned off", () => {
    const labels = { SERVICE_NAME: "web", SERVICE_CHECK_HTTP: "false", SERVICE_CHECK_TCP: "true" };
    const { services } = servicesOfContainer(container(labels), HOST);
    expect(services).toMatchObject([{ Checks: [{ HTTP: "", TCP: "10.0.0.7:8080" }] }]);
  });

  test("never have a script, which would run outside of the container", () => {
    const labels = { SERVICE_NAME: "web", SERVICE_CHECK_SCRIPT: "rm -rf /" };
    const { services, problems } = servicesOfContainer(container(labels), HOST);
    expect(services).toMatchObject([{ Checks: [] }]);
    expect(problems).toHaveLength(1);
  });
});

test.each([
  [null, []],
  [{ Status: "" }, []],
  [{ Status: "none" }, []],
  [{ Status: "healthy" }, ["passing"]],
  [{ Status: "starting" }, ["critical"]],
  [{ Status: "unhealthy" }, ["critical"]],
])("a container with the health %j has the checks %j", (Health, expected) => {
  const { services } = servicesOfContainer(container({ SERVICE_NAME: "web" }), HOST);
  const checks = services.flatMap(
    (service) => withContainerHealth(service, { Status: "running", Health }).Checks ?? [],
  );
  expect(checks.map(({ Status }) => Status)).toStrictEqual(expected);
});
