/** The kinds of records that a long run creates, and the requests that write and read each. */
import { generateKeyPairSync } from "node:crypto";
import type { LoadRequest } from "../mix/http-connection.ts";

/** A request. By default, it is a PUT with the management token. */
export type Write = Partial<LoadRequest> & Pick<LoadRequest, "path">;

/** The fields of a response to a write that identify the new record. */
export interface Created {
  readonly ID: string;
  readonly AccessorID: string;
  readonly SecretID: string;
  readonly Name: string;
}

export interface RecordPlan {
  /**
   * Returns the request that creates the record. A failed attempt may have been applied, so names
   * that must be unique include the number of the attempt.
   */
  readonly create: (attempt: number) => Write;
  /** Returns the path that reads the record. */
  readonly read: (created: Created) => string;
  /** Returns the request that deletes the record. The default is a DELETE of the path of `read`. */
  readonly remove?: (created: Created) => Write;
  /** A text in the response to `read` while the record exists. Default: the life's name. */
  readonly mark?: string;
  /** Whether the effect may follow the acknowledgment, as when an agent syncs its services. */
  readonly isEventual?: boolean;
}

/** The policy that all lives share. Each token also has the identity of its own service. */
export const SHARED_POLICY = {
  Name: "lives",
  Rules: 'key_prefix "lives/" { policy = "write" } session_prefix "" { policy = "write" }',
};

export const tokenOf = (name: string): RecordPlan => ({
  create: () => ({
    path: "/v1/acl/token",
    body: { ServiceIdentities: [{ ServiceName: name }], Policies: [{ Name: SHARED_POLICY.Name }] },
  }),
  read: ({ AccessorID }) => `/v1/acl/token/${AccessorID}`,
});

export const serviceOf = (name: string, token: string): RecordPlan => ({
  create: () => ({
    path: "/v1/agent/service/register",
    token,
    body: { Name: name, Port: 8080, Tags: [name], Check: { TTL: "1h", Status: "passing" } },
  }),
  read: () => `/v1/health/service/${name}`,
  remove: () => ({ path: `/v1/agent/service/deregister/${name}`, token }),
  isEventual: true,
});

export const keyOf = (name: string, token: string): RecordPlan => ({
  create: () => ({ path: `/v1/kv/lives/${name}/value`, token, body: `value of ${name}` }),
  read: () => `/v1/kv/lives/${name}/value`,
  mark: btoa(`value of ${name}`),
});

/** The session has no checks, so that a node which seems to fail does not end it. */
export const sessionOf = (name: string, token: string): RecordPlan => ({
  create: () => ({
    path: "/v1/session/create",
    token,
    body: { Name: name, TTL: "1h", Checks: [], NodeChecks: [] },
  }),
  read: ({ ID }) => `/v1/session/info/${ID}`,
  remove: ({ ID }) => ({ path: `/v1/session/destroy/${ID}`, token }),
});

export const lockOf = (name: string, token: string, session: string): RecordPlan => ({
  create: () => ({ path: `/v1/kv/lives/${name}/lock?acquire=${session}`, token }),
  read: () => `/v1/kv/lives/${name}/lock`,
  mark: session,
});

const aclRecord = (kind: string, bodyOf: (attempt: number) => object): RecordPlan => ({
  create: (attempt) => ({ path: `/v1/acl/${kind}`, body: bodyOf(attempt) }),
  read: ({ ID, Name }) => `/v1/acl/${kind}/${kind === "auth-method" ? Name : ID}`,
});

const configEntry = (Kind: string, Name: string, fields: object): RecordPlan => ({
  create: () => ({ path: "/v1/config", body: { Kind, Name, ...fields } }),
  read: () => `/v1/config/${Kind}/${Name}`,
});

const externalNode = (name: string): RecordPlan => ({
  create: () => ({
    path: "/v1/catalog/register",
    body: {
      Node: name,
      Address: "192.0.2.1",
      Service: { Service: `${name}-external`, Port: 443 },
      Check: { Name: name, Status: "passing", ServiceID: `${name}-external` },
    },
  }),
  read: () => `/v1/health/service/${name}-external`,
  remove: () => ({ path: "/v1/catalog/deregister", body: { Node: name } }),
});

const preparedQuery = (name: string): RecordPlan => ({
  create: (attempt) => ({
    method: "POST",
    path: "/v1/query",
    body: { Name: `${name}-${attempt}`, Service: { Service: name } },
  }),
  read: ({ ID }) => `/v1/query/${ID}`,
});

const transaction = (name: string): RecordPlan => ({
  create: () => ({
    path: "/v1/txn",
    body: [{ KV: { Verb: "set", Key: `lives/${name}/transaction`, Value: btoa(name) } }],
  }),
  read: () => `/v1/kv/lives/${name}/transaction`,
});

/** A peering that no peer ever dials. The leader deletes it some time after the request. */
const peering = (name: string): RecordPlan => ({
  create: () => ({ method: "POST", path: "/v1/peering/token", body: { PeerName: name } }),
  read: () => `/v1/peering/${name}`,
  isEventual: true,
});

const { publicKey } = generateKeyPairSync("ec", { namedCurve: "prime256v1" });
const JWT_METHOD = {
  Type: "jwt",
  Config: { JWTValidationPubKeys: [publicKey.export({ type: "spki", format: "pem" })] },
};
/** The auth method to which all binding rules belong. */
export const SHARED_AUTH_METHOD = { ...JWT_METHOD, Name: "lives" };

/** Each life also has one of these records, in turn. */
export const FURTHER_RECORDS: readonly ((name: string) => RecordPlan)[] = [
  (name) =>
    aclRecord("policy", (attempt) => ({
      Name: `${name}-${attempt}`,
      Rules: `key_prefix "${name}/" { policy = "read" }`,
    })),
  (name) =>
    aclRecord("role", (attempt) => ({
      Name: `${name}-${attempt}`,
      ServiceIdentities: [{ ServiceName: name }],
    })),
  (name) => aclRecord("auth-method", (attempt) => ({ ...JWT_METHOD, Name: `${name}-${attempt}` })),
  (name) =>
    aclRecord("binding-rule", () => ({
      AuthMethod: SHARED_AUTH_METHOD.Name,
      BindType: "service",
      BindName: name,
    })),
  (name) => configEntry("service-defaults", name, { Protocol: "http" }),
  (name) => configEntry("service-resolver", name, { ConnectTimeout: "3s" }),
  (name) =>
    configEntry("service-intentions", name, { Sources: [{ Name: "web", Action: "allow" }] }),
  externalNode,
  preparedQuery,
  transaction,
  peering,
];
