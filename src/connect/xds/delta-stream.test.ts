import { expect, test } from "vitest";
import { EventLoopQueue, noLogger } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { startCall, StreamSizes, type ProxySubscriber } from "./ads-server.ts";
import {
  DeltaStream,
  type DeltaResponse,
  type Resource,
  type ResourceSet,
} from "./delta-stream.ts";
import { decodeMessage, DELTA_REQUEST, encodeDecoded } from "./messages.ts";

const TYPES = {
  cluster: "envoy.config.cluster.v3.Cluster",
  endpoints: "envoy.config.endpoint.v3.ClusterLoadAssignment",
  secret: "envoy.extensions.transport_sockets.tls.v3.Secret",
  extension: "envoy.config.core.v3.TypedExtensionConfig",
  listener: "envoy.config.listener.v3.Listener",
  routes: "envoy.config.route.v3.RouteConfiguration",
} as const;
type Type = keyof typeof TYPES;

/** Resources by type, as `name@version`. */
function resources(given: Partial<Record<Type, string>>): ResourceSet {
  const entries = Object.keys(TYPES).map((type) => {
    const names = (given[type as Type] ?? "").split(" ").filter(Boolean);
    const ofType = names.map((text): [string, Resource] => {
      const [name = "", version = ""] = text.split("@");
      const child = type === "cluster" ? { child: { type: "endpoints", name } as const } : {};
      return [name, { version, bytes: new Uint8Array(), ...child }];
    });
    return [type, new Map(ofType)];
  });
  return Object.fromEntries(entries) as ResourceSet;
}

/** An Envoy that acknowledges each response. */
class TestEnvoy {
  readonly stream = new DeltaStream();
  #responses: readonly DeltaResponse[] = [];

  request(type: Type, names = "", known = ""): string {
    const versions = known
      .split(" ")
      .filter(Boolean)
      .map((text) => text.split("@"));
    this.stream.receive({
      type_url: `type.googleapis.com/${TYPES[type]}`,
      resource_names_subscribe: names.split(" ").filter(Boolean),
      resource_names_unsubscribe: [],
      initial_resource_versions: Object.fromEntries(versions) as Record<string, string>,
      response_nonce: "",
    });
    return this.#show(this.stream.takeResponses());
  }
  update(given: Partial<Record<Type, string>>): string {
    this.stream.update(resources(given));
    return this.#show(this.stream.takeResponses());
  }
  /** Answers all responses, and returns the next ones. */
  answer(message?: string): string {
    const next = this.#responses.flatMap(({ type_url, nonce }) => {
      this.stream.receive({
        type_url,
        resource_names_subscribe: [],
        resource_names_unsubscribe: [],
        initial_resource_versions: {},
        response_nonce: nonce,
        ...(message === undefined ? {} : { error_detail: { message } }),
      });
      return this.stream.takeResponses();
    });
    return this.#show(next);
  }
  #show(responses: readonly DeltaResponse[]): string {
    this.#responses = responses;
    const texts = responses.map(({ type_url, resources: sent, removed_resources }) => {
      const type = Object.entries(TYPES).find(([, url]) => type_url.endsWith(url))?.[0] ?? "";
      const names = sent.map(({ name, version }) => `${name}@${version}`);
      return [`${type}:`, ...names, ...removed_resources.map((name) => `-${name}`)].join(" ");
    });
    return texts.join("; ");
  }
}

test("listeners follow their clusters, and clusters are removed after the listeners", () => {
  const envoy = new TestEnvoy();
  envoy.request("cluster");
  envoy.request("listener");
  expect(envoy.update({ cluster: "old@1", listener: "l@1" })).toBe("cluster: old@1");
  expect(envoy.answer()).toBe("listener: l@1");
  expect(envoy.answer()).toBe("");
  expect(envoy.update({ cluster: "new@1", listener: "l@2" })).toBe("cluster: new@1");
  expect(envoy.answer()).toBe("listener: l@2");
  expect(envoy.answer()).toBe("cluster: -old");
});

test("sends the endpoints of a changed cluster again", () => {
  const envoy = new TestEnvoy();
  envoy.request("cluster");
  envoy.update({ cluster: "a@1", endpoints: "a@1" });
  envoy.answer();
  expect(envoy.request("endpoints", "a")).toBe("endpoints: a@1");
  envoy.answer();
  // Envoy acknowledges the cluster only when it has the endpoints.
  expect(envoy.update({ cluster: "a@2", endpoints: "a@1" })).toBe("cluster: a@2; endpoints: a@1");
});

test("sends only differences to an Envoy that reconnects", () => {
  const envoy = new TestEnvoy();
  envoy.update({ cluster: "a@1 b@2", endpoints: "a@1" });
  expect(envoy.request("cluster", "", "a@1 b@1 c@1")).toBe("cluster: b@2");
  expect(envoy.answer()).toBe("cluster: -c");
  envoy.answer();
  expect(envoy.request("endpoints", "a", "a@1")).toBe("");
});

test("sends a refused resource again only after it has changed", () => {
  const envoy = new TestEnvoy();
  envoy.request("cluster");
  envoy.update({ cluster: "a@1" });
  expect(envoy.answer("invalid")).toBe("");
  expect(envoy.update({ cluster: "a@1" })).toBe("");
  expect(envoy.update({ cluster: "a@2" })).toBe("cluster: a@2");
});

test("tells that a requested resource does not exist", () => {
  const envoy = new TestEnvoy();
  envoy.update({});
  expect(envoy.request("endpoints", "a")).toBe("endpoints: -a");
  envoy.answer();
  expect(envoy.update({ endpoints: "a@1" })).toBe("endpoints: a@1");
});

test("waits for the acknowledgment before it sends further changes of a type", () => {
  const envoy = new TestEnvoy();
  envoy.request("listener");
  envoy.update({ listener: "a@1" });
  envoy.stream.update(resources({ listener: "a@2" }));
  expect(envoy.stream.takeResponses()).toEqual([]);
  envoy.stream.update(resources({ listener: "a@3" }));
  expect(envoy.stream.takeResponses()).toEqual([]);
  expect(envoy.answer()).toBe("listener: a@3");
});

test("limits the number and the length of requested names", () => {
  const envoy = new TestEnvoy();
  const names = (prefix: string): string =>
    Array.from({ length: 20_000 }, (_, at) => prefix + at).join(" ");
  envoy.request("endpoints", names("a"));
  envoy.request("endpoints", names("a"));
  expect(() => envoy.request("endpoints", names("b"))).toThrow("too many requested resources");
  expect(() => envoy.request("routes", "a".repeat(8001))).toThrow("name of a resource is too long");
});

test("ends the largest streams when all together keep too many names", () => {
  const sizes = new StreamSizes();
  const ended: number[] = [];
  const add = (mebi: number): Parameters<StreamSizes["set"]>[0] => {
    const call = { end: () => void ended.push(mebi) };
    sizes.set(call, mebi * 2 ** 20);
    return call;
  };
  sizes.set(add(100), 0);
  for (const mebi of [20, 24, 21, 22, 23, 18]) add(mebi);
  expect(ended).toEqual([]);
  add(1);
  expect(ended).toEqual([24]);
});

test("decodes only the fields of a request that it uses", () => {
  const used = {
    type_url: "t",
    resource_names_subscribe: ["a"],
    resource_names_unsubscribe: ["b"],
    initial_resource_versions: { c: "1" },
    response_nonce: "2",
  };
  const bytes = encodeDecoded("envoy.service.discovery.v3.DeltaDiscoveryRequest", {
    ...used,
    node: { id: "p", metadata: { fields: { 1023: {} } }, extensions: [{}] },
    error_detail: { message: "m", details: [{}] },
  });
  expect(decodeMessage(DELTA_REQUEST, bytes).toJSON()).toEqual({
    ...used,
    node: { id: "p" },
    error_detail: { message: "m" },
  });
});

function callsUnderTest() {
  const { clock } = simPlatform({ seed: 1 });
  const subscribers: ProxySubscriber[] = [];
  const subscribe = (_: unknown, subscriber: ProxySubscriber): Disposable => {
    subscribers.push(subscriber);
    return { [Symbol.dispose]: () => {} };
  };
  const sizes = { sizes: new StreamSizes(), waitingSizes: new StreamSizes() };
  const queue = new EventLoopQueue(clock);
  const context = { clock, logger: noLogger, source: { subscribe }, queue, ...sizes };
  const sent: string[] = [];
  const ended: string[] = [];
  const start = (id: string, fields: object = {}): void => {
    const request = { node: { id }, type_url: `type.googleapis.com/${TYPES.cluster}`, ...fields };
    startCall(context, {
      method: "/envoy.service.discovery.v3.AggregatedDiscoveryService/DeltaAggregatedResources",
      from: "",
      header: () => "",
      accept: () => {},
      retain: () => {},
      sendMetadata: () => {},
      send: () => void sent.push(id),
      end: () => void ended.push(id),
    }).receive(encodeDecoded(DELTA_REQUEST, request));
  };
  return { clock, subscribers, sent, ended, start };
}

test("creates the responses for many calls in portions, and none for a refused call", async () => {
  const { clock, subscribers, sent, start } = callsUnderTest();
  for (let i = 0; i < 100; i += 1) start("web");
  for (const subscriber of subscribers) subscriber.update(resources({ cluster: "a@1" }));
  expect(sent).toEqual([]);
  for (const subscriber of subscribers) subscriber.accept();
  expect(sent).toHaveLength(32);
  subscribers.at(-1)?.refuse("permissionDenied", "permission denied");
  await clock.run(10);
  expect(sent).toHaveLength(99);
});

test("the requests of callers without a token do not displace the stream of a large proxy", () => {
  const { subscribers, ended, start } = callsUnderTest();
  const namesOf = (length: number) => ({
    resource_names_subscribe: Array.from({ length }, (_, at) => String(at).padEnd(5000, "x")),
  });
  start("web", namesOf(600));
  subscribers[0]?.accept();
  for (let i = 0; i < 150; i += 1) start("outsider", namesOf(200));
  expect(new Set(ended)).toEqual(new Set(["outsider"]));
});
