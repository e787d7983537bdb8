/** The requests that workloads share: keys in the APIs of Consul and etcd, and registrations. */
import type { HttpRequest, HttpResponse } from "./requests.ts";
import type { Product } from "./workload.ts";

export const range = (length: number) => Array.from({ length }, (_, i) => i);
const base64 = (text: string) => Buffer.from(text).toString("base64");
const decode = (text: string) => Buffer.from(text, "base64").toString();
export const putJson = (path: string, value: unknown) => ({
  method: "PUT",
  path,
  body: JSON.stringify(value),
});
const post = (path: string, value: unknown) => ({
  method: "POST",
  path,
  body: JSON.stringify(value),
});

/** The requests for keys in the API of one product. */
export interface KvApi {
  put(key: string, value: string): HttpRequest;
  get(key: string, mode?: "consistent"): HttpRequest;
  /** Returns a transaction that writes all pairs. */
  putAll(pairs: readonly (readonly [key: string, value: string])[]): HttpRequest;
  /** Returns the value in the response to `get`. */
  valueOf(response: HttpResponse): string;
  /** Returns the results in the response to `putAll`. */
  resultsOf(response: HttpResponse): readonly unknown[];
}

/** A read without a mode is local on a single server, and a `consistent` one is linearizable. */
const CONSUL_KV: KvApi = {
  put: (key, value) => ({ method: "PUT", path: `/v1/kv/${key}`, body: value }),
  get: (key, mode) => ({ path: `/v1/kv/${key}${mode === undefined ? "" : `?${mode}`}` }),
  putAll: (pairs) =>
    putJson(
      "/v1/txn",
      pairs.map(([Key, value]) => ({ KV: { Verb: "set", Key, Value: base64(value) } })),
    ),
  valueOf: ({ json }) => decode(json<[{ Value: string }]>()[0].Value),
  resultsOf: ({ json }) => json<{ Results: unknown[] }>().Results,
};

const etcdPair = (key: string, value: string) => ({ key: base64(key), value: base64(value) });
const ETCD_KV: KvApi = {
  put: (key, value) => post("/v3/kv/put", etcdPair(key, value)),
  get: (key, mode) =>
    post("/v3/kv/range", { key: base64(key), serializable: mode !== "consistent" }),
  putAll: (pairs) =>
    post("/v3/kv/txn", { success: pairs.map((pair) => ({ requestPut: etcdPair(...pair) })) }),
  valueOf: ({ json }) => decode(json<{ kvs: [{ value: string }] }>().kvs[0].value),
  resultsOf: ({ json }) => json<{ responses: unknown[] }>().responses,
};

export const kvApiOf = ({ name }: Product) => (name === "etcd" ? ETCD_KV : CONSUL_KV);

export const KEYS = range(1000).map((i) => `bench/${i}`);
export const VALUE = "x".repeat(256);

let lastVersion = 0;
/** Returns two values. A key that alternates between them changes with every write. */
export const newValues = () => range(2).map(() => String(++lastVersion).padEnd(VALUE.length, "x"));

export const addressOf = (number: number) =>
  `10.${number >> 16}.${(number >> 8) & 255}.${number & 255}`;

/** Returns an instance of a service, and its passing check. */
export function instanceOf(node: number, service: string, id: string, port = 8080) {
  return {
    Service: {
      ID: id,
      Service: service,
      Address: addressOf(node),
      Port: port,
      Tags: ["v1", "http"],
      Meta: { version: "1" },
    },
    Check: {
      Node: `node-${node}`,
      CheckID: `service:${id}`,
      Name: "check",
      Status: "passing",
      ServiceID: id,
    },
  };
}

/** Returns the request that registers an instance on the node with this number. */
export const registration = (
  node: number,
  ...instance: [service: string, id: string, port?: number]
) =>
  putJson("/v1/catalog/register", {
    Node: `node-${node}`,
    Address: addressOf(node),
    ...instanceOf(node, ...instance),
  });
