import { describe, expect, test } from "vitest";
import { SECOND } from "../../encoding/go/index.ts";
import {
  namesService,
  servicesOfContainer,
  withContainerHealth,
  type Container,
  type Inspection,
} from "./container-services.ts";

type Inspected = Container & Inspection;

const PUBLISHED = { HostIp: "0.0.0.0", HostPort: "8080" };

const container = (
  Labels: Readonly<Record<string, string>>,
  Ports: NonNullable<NonNullable<Inspection["NetworkSettings"]>["Ports"]> = {
    "80/tcp": [PUBLISHED],
  },
): Inspected => ({
  Id: "0123456789abcdef",
  Names: ["/web.1"],
  Labels,
  State: { Status: "running" },
  NetworkSettings: { Ports },
});

const OWN_PORT = { SERVICE_NAME: "web", SERVICE_PORT: "80" };
const inNetwork = (NetworkMode: string, addresses = {}): Inspected => ({
  ...container(OWN_PORT),
  HostConfig: { NetworkMode },
  NetworkSettings: { Ports: { "80/tcp": null }, Networks: { a: null, [NetworkMode]: addresses } },
});
/** A container in a pod of Podman that publishes two ports. */
const inPod = (labels: Readonly<Record<string, string>>): Inspected => ({
  ...container(labels, { "70/tcp": [{ HostPort: "7070" }], "80/tcp": [PUBLISHED] }),
  networkOwner: inNetwork("bridge", { IPAddress: "10.88.0.2" }),
});

const servicesOf = (given: Inspected) =>
  servicesOfContainer(given, given, { nodeName: "n1", checkAddress: "10.0.0.7" });

/** Returns `id name address:port` of each service. */
const endpointsOf = (given: Inspected): string[] =>
  (namesService(given) ? servicesOf(given).services : []).map(
    ({ ID, Name, Address, Port }) => `${ID} ${Name} ${Address}:${Port}`,
  );

describe("the services of a container", () => {
  test.each<[string, Inspected, string[]]>([
    ["no label", container({}), []],
    ["another label", container({ SERVICE_TAGS: "a" }), []],
    ["SERVICE_NAME", container({ SERVICE_NAME: "web" }), ["n1:web.1:80 web :8080"]],
    ["SERVICE_IGNORE", container({ SERVICE_NAME: "web", SERVICE_IGNORE: "true" }), []],
    [
      "a port published for IPv4 and IPv6",
      container({ SERVICE_NAME: "web" }, { "80/tcp": [PUBLISHED, { ...PUBLISHED, HostIp: "::" }] }),
      ["n1:web.1:80 web :8080"],
    ],
    [
      "a port published on one address",
      container({ SERVICE_NAME: "web" }, { "80/tcp": [{ ...PUBLISHED, HostIp: "10.0.0.1" }] }),
      ["n1:web.1:80 web 10.0.0.1:8080"],
    ],
    [
      "a port published on loopback and on another address",
      container(
        { SERVICE_NAME: "web" },
        { "80/tcp": ["127.0.0.1", "10.0.0.1"].map((HostIp) => ({ ...PUBLISHED, HostIp })) },
      ),
      ["n1:web.1:80 web 10.0.0.1:8080"],
    ],
    [
      "two ports, of which one has a name and an ID",
      container(
        { SERVICE_NAME: "web", SERVICE_53_NAME: "dns", SERVICE_53_ID: "d" },
        { "80/tcp": [PUBLISHED], "53/udp": [{ HostPort: "53" }] },
      ),
      ["n1:web.1:80 web-80 :8080", "d dns :53"],
    ],
    [
      "SERVICE_PORT without a published port",
      inNetwork("bridge", { IPAddress: "172.17.0.2" }),
      ["n1:web.1:80 web 172.17.0.2:80"],
    ],
    [
      "a routed port, which has no port on the host",
      {
        ...container(OWN_PORT),
        NetworkSettings: {
          Ports: { "80/tcp": [{ HostIp: "0.0.0.0", HostPort: "" }] },
          Networks: { routed: { IPAddress: "172.18.0.2" } },
        },
      },
      ["n1:web.1:80 web 172.18.0.2:80"],
    ],
    [
      "a port that is routed for only one address family",
      container({ SERVICE_NAME: "web" }, { "80/tcp": [{ HostIp: "::", HostPort: "" }, PUBLISHED] }),
      ["n1:web.1:80 web :8080"],
    ],
    ["no address", inNetwork("bridge", { IPAddress: "" }), []],
    ["no network", inNetwork("none"), []],
    [
      "only IPv6",
      inNetwork("six", { IPAddress: "", GlobalIPv6Address: "fd00::2" }),
      ["n1:web.1:80 web fd00::2:80"],
    ],
    ["the network of the host", inNetwork("host"), ["n1:web.1:80 web :80"]],
    ["a published port of its pod", inPod(OWN_PORT), ["n1:web.1:80 web :8080"]],
    ["a name for a port of its pod", inPod({ SERVICE_80_NAME: "web" }), ["n1:web.1:80 web :8080"]],
    [
      "a port that its pod does not publish",
      inPod({ ...OWN_PORT, SERVICE_PORT: "8" }),
      ["n1:web.1:8 web 10.88.0.2:8"],
    ],
  ])("with %s", (_title, given, expected) => {
    expect(endpointsOf(given)).toStrictEqual(expected);
  });

  test("have tags, metadata and a check from their labels", () => {
    const { services, problems } = servicesOf(
      container({
        SERVICE_NAME: "web",
        SERVICE_TAGS: "a, b\\,c",
        SERVICE_REGION: "us",
        SERVICE_80_REGION: "eu",
        SERVICE_CHECK_HTTP: "health",
        SERVICE_CHECK_INTERVAL: "5s",
        SERVICE_CHECK_TIMEOUT: "soon",
      }),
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
        const found = servicesOf(container({ SERVICE_NAME: "web", ...labels }));
        expect(found).toMatchObject({ services: [{ Checks: [] }], problems: [] });
      }
    },
  );

  test("have the next kind of check if one is turned off", () => {
    const labels = { SERVICE_NAME: "web", SERVICE_CHECK_HTTP: "false", SERVICE_CHECK_TCP: "true" };
    const { services } = servicesOf(container(labels));
    expect(services).toMatchObject([{ Checks: [{ HTTP: "", TCP: "10.0.0.7:8080" }] }]);
  });

  test("never have a script, which would run outside of the container", () => {
    const labels = { SERVICE_NAME: "web", SERVICE_CHECK_SCRIPT: "rm -rf /" };
    const { services, problems } = servicesOf(container(labels));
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
  const { services } = servicesOf(container({ SERVICE_NAME: "web" }));
  const checks = services.flatMap(
    (service) => withContainerHealth(service, { Status: "running", Health }).Checks ?? [],
  );
  expect(checks.map(({ Status }) => Status)).toStrictEqual(expected);
});
