/**
 * One row for each kind of record: the smallest permission that reads or changes it, and similar
 * permissions that do not.
 */
import { describe, expect, test } from "vitest";
import type { ResolvedToken } from "../../acl/index.ts";
import { runSteps } from "../../collections/index.ts";
import {
  DEFAULT_SERVICE,
  Node,
  ZERO_CHECK,
  ZERO_INTENTION,
  ZERO_KV_ENTRY,
  ZERO_QUERY,
  type PreparedQuery,
  type TxnOp,
  type TxnResult,
} from "../../model/index.ts";
import { zeroValue } from "../../model/schema/zero-value.ts";
import { query, register } from "../endpoints/testkit.ts";
import { requireDeregistration } from "./affected-records.ts";
import { canReadEntry } from "./config-entry.ts";
import { canReadIntention, requireIntentionWrite } from "./intention.ts";
import { ACL_CONFIG, aclUnderTest, tokenWith } from "./testkit.ts";
import { peeringAccess } from "./operator.ts";
import { readableResults, txnAccessFaults } from "./txn.ts";
import { legacyIntentionCommand } from "../state/legacy/testkit.ts";

const ID = "9e551011-0000-4000-8000-000000000001";
const OTHER_ID = "9e551011-0000-4000-8000-000000000002";

/** @param permissions such as "service:web:read mesh:write" */
async function serverWithToken(permissions: string, config = ACL_CONFIG) {
  const rules = permissions.match(/\S+/g)?.map((permission) => {
    const [resource, name, access] = permission.split(":");
    if (access === undefined) return `${resource} = "${name}"`;
    return resource === "intention"
      ? `service "${name}" { policy = "deny" intentions = "${access}" }`
      : `${resource} "${name}" { policy = "${access}" }`;
  });
  const acl = await aclUnderTest(config);
  const Token = await tokenWith(acl, rules?.join("\n") ?? "");
  const caller: ResolvedToken = await acl.context.tokens.resolve(Token);
  const records = () => ({ view: acl.store.view(), pending: acl.context.pending });
  return { ...acl, Token, caller, records };
}

/** Returns "allowed", "denied", or the text of another error. */
async function outcomeOf(action: () => unknown): Promise<string> {
  try {
    await action();
    return "allowed";
  } catch (error) {
    const { message } = error as Error;
    return message.startsWith("Permission denied") ? "denied" : message;
  }
}

const EVERYONE = ["proxy-defaults", "mesh"];
const GATEWAYS = ["ingress-gateway", "terminating-gateway"];
const OF_SERVICE = ["service-defaults", "service-router", ...GATEWAYS];
const OF_MESH = ["exported-services", "jwt-provider"];

test.each([
  ["", EVERYONE],
  ["service:other:read", EVERYONE],
  ["service:web:read", [...EVERYONE, ...OF_SERVICE, "service-intentions"]],
  ["intention:web:read", [...EVERYONE, "service-intentions"]],
  ["service:other:write", [...EVERYONE, "jwt-provider"]],
  ["mesh:read", [...EVERYONE, ...OF_MESH]],
])(
  "a token with '%s' reads the config entries of web of the kinds %j",
  async (permissions, kinds) => {
    const { caller } = await serverWithToken(permissions);
    const all = [...EVERYONE, ...OF_SERVICE, "service-intentions", ...OF_MESH];
    const isReadable = (Kind: string) => canReadEntry(caller, { Kind, Name: "web" });
    expect(all.filter(isReadable)).toEqual(kinds);
  },
);

describe("an intention from web to db", () => {
  const intention = {
    ...ZERO_INTENTION,
    ID,
    SourceName: "web",
    DestinationName: "db",
    Action: "deny" as const,
  };

  test.each([
    ["intention:db:read", "", true],
    ["intention:db:read", "eu", true],
    ["intention:web:read", "", true],
    // A service of a peer is not the local service with its name.
    ["intention:web:read", "eu", false],
    ["intention:other:read", "", false],
  ])(
    "is readable with '%s' and the source peer '%s': %s",
    async (permissions, SourcePeer, isReadable) => {
      const { caller } = await serverWithToken(permissions);
      expect(canReadIntention(caller, { ...intention, SourcePeer })).toBe(isReadable);
    },
  );

  test.each([
    ["update", ID, "db", "intention:db:write", "allowed"],
    ["update", ID, "db", "intention:db:read intention:web:write", "denied"],
    ["update", ID, "api", "intention:db:write", "denied"],
    ["update", ID, "api", "intention:api:write", "denied"],
    ["update", ID, "api", "intention:api:write intention:db:write", "allowed"],
    ["update", OTHER_ID, "api", "intention:api:write", "allowed"],
    ["create", ID, "api", "intention:api:write", "allowed"],
    ["delete", ID, "api", "intention:db:write", "allowed"],
    ["delete", ID, "api", "intention:api:write", "denied"],
    ["delete", "", "api", "intention:api:write", "allowed"],
    ["delete", "", "db", "intention:api:write", "denied"],
    ["delete", OTHER_ID, "api", "intention:api:write", "denied"],
  ] as const)(
    "%s of '%s' with the destination %s and '%s' is %s",
    async (Op, id, DestinationName, permissions, outcome) => {
      const { caller, apply, store } = await serverWithToken(permissions);
      apply(legacyIntentionCommand("create", intention));
      const args = { Datacenter: "", Op, Intention: { ...intention, ID: id, DestinationName } };
      expect(await outcomeOf(() => requireIntentionWrite(caller, args, store.view()))).toBe(
        outcome,
      );
    },
  );
});

describe("a prepared query with the name old", () => {
  const named = (Name: string): PreparedQuery => ({
    ...ZERO_QUERY,
    ID,
    Name,
    Token: "its own token",
    Service: { ...ZERO_QUERY.Service, Service: "web" },
  });
  const create = (Query: PreparedQuery) =>
    ({ type: "PreparedQuery", body: { Datacenter: "dc1", Op: "create", Query } }) as const;

  test.each([
    ["update", "new", "query:new:write", "denied"],
    ["update", "new", "query:old:write", "denied"],
    ["update", "new", "query:old:read query:new:write", "denied"],
    ["update", "new", "query:old:write query:new:write", "allowed"],
    ["delete", "new", "query:new:write", "denied"],
    ["delete", "new", "query:old:write", "allowed"],
    ["delete", "", "", "denied"],
  ] as const)("%s with the name '%s' and '%s' is %s", async (Op, name, permissions, outcome) => {
    const { apply, delegate, Token } = await serverWithToken(permissions);
    apply(create(named("old")));
    const args = { Datacenter: "", Op, Query: named(name), Token };
    expect(await outcomeOf(() => delegate.call("PreparedQuery.Apply", args))).toBe(outcome);
  });

  test("cannot be changed while another caller gives it a name that the token may not write", async () => {
    const { apply, delegate, context, Token } = await serverWithToken("query:old:write");
    apply(create(named("old")));
    void context.pending.track(() => new Promise(() => {}))(create(named("new")));
    const args = { Datacenter: "", Op: "update", Query: named("old"), Token } as const;
    expect(await outcomeOf(() => delegate.call("PreparedQuery.Apply", args))).toBe("denied");
  });

  test.each([
    ["query:other:read", []],
    ["query:old:read", ["<hidden>"]],
    ["query:old:write acl:read", ["<hidden>"]],
    ["acl:write", ["its own token"]],
  ])("is listed for '%s' with the tokens %j", async (permissions, tokens) => {
    const { apply, delegate, Token } = await serverWithToken(permissions);
    apply(create(named("old")));
    const { value } = await delegate.call("PreparedQuery.List", query({ Token }));
    expect(value.Queries.map((one) => one.Token)).toEqual(tokens);
  });
});

/**
 * The instance s of the node n1 had the name old when its check c was written, and now has the name
 * web.
 */
async function serverWithInstance(permissions: string) {
  const server = await serverWithToken(permissions);
  const checks = [{ CheckID: "c", ServiceID: "s" }, { CheckID: "disk" }];
  server.apply(register("n1", { id: ID, service: { ID: "s", Service: "old" }, checks }));
  server.apply(register("n1", { id: ID, service: { ID: "s", Service: "web" } }));
  return server;
}

test.each([
  [{ CheckID: "c" }, "service:web:write", "allowed"],
  [{ CheckID: "c" }, "service:old:write", "denied"],
  [{ CheckID: "disk" }, "service:web:write service:n1:write", "denied"],
  [{ CheckID: "disk" }, "node:n1:write", "allowed"],
  [{ CheckID: "x" }, "service:web:write", "Unknown check ID 'x'"],
  [{ CheckID: "x" }, "node:n1:write", "allowed"],
  [{ ServiceID: "s" }, "service:web:write", "allowed"],
  [{ ServiceID: "s" }, "service:web:read node:n1:read", "denied"],
  [{ ServiceID: "x" }, "service:x:write", "Unknown service ID 'x'"],
  [{ ServiceID: "x" }, "node:n1:write", "allowed"],
  [{}, "service:web:write node:n1:read", "denied"],
])("the deregistration of %j with '%s': %s", async (target, permissions, outcome) => {
  const { caller, records } = await serverWithInstance(permissions);
  const request = { Node: "n1", ServiceID: "", CheckID: "", ...target };
  const expected = outcome.replace(/^Unknown (\w+)/, "Unknown $1( ID)?");
  expect(await outcomeOf(() => requireDeregistration(caller, request, records()))).toMatch(
    new RegExp(`^${expected}$`),
  );
});

describe("a transaction", () => {
  const NONE = { KV: null, Node: null, Service: null, Check: null };
  const node = { ...zeroValue(Node), ID, Node: "n1" };
  const service = { ...DEFAULT_SERVICE, ID: "s", Service: "web" };
  const nodeCheck = { ...ZERO_CHECK, Node: "n1", CheckID: "disk" };
  const serviceCheck = { ...nodeCheck, CheckID: "c", ServiceID: "s", ServiceName: "web" };
  const entry = { ...ZERO_KV_ENTRY, Key: "k" };

  test.each([
    ["", []],
    ["key:k:read", ["key"]],
    ["node:n1:read", ["node", "check of the node"]],
    ["service:web:read", ["service", "check of the service"]],
    ["key:other:read node:other:read service:other:read", []],
  ])("of a token with '%s' returns the results %j", async (permissions, names) => {
    const { caller } = await serverWithToken(permissions);
    const results: Readonly<Record<string, TxnResult>> = {
      key: { ...NONE, KV: entry },
      node: { ...NONE, Node: node },
      service: { ...NONE, Service: service },
      "check of the node": { ...NONE, Check: nodeCheck },
      "check of the service": { ...NONE, Check: serviceCheck },
    };
    expect(runSteps(readableResults(caller, Object.values(results)))).toEqual(
      names.map((name) => results[name]),
    );
  });

  test("reports each hidden record as a missing one", async () => {
    const { caller, records } = await serverWithInstance("node:other:read service:other:read");
    const ops: TxnOp[] = [
      { ...NONE, Node: { Verb: "get", Node: node } },
      { ...NONE, Service: { Verb: "get", Node: "n1", Service: service } },
      { ...NONE, Check: { Verb: "get", Check: nodeCheck } },
    ];
    expect(txnAccessFaults(caller, ops, records())).toEqual([
      { OpIndex: 0, What: `node "n1" doesn't exist` },
      { OpIndex: 1, What: `service "s" on node "n1" doesn't exist` },
      { OpIndex: 2, What: `check "disk" on node "n1" doesn't exist` },
    ]);
  });

  test("does not take a read of a hidden record for a write of it", async () => {
    const { caller, records } = await serverWithInstance("node:n1:read service:other:read");
    const read = { ...NONE, Service: { Verb: "get", Node: "n1", Service: service } };
    expect(txnAccessFaults(caller, [read, read], records())).toHaveLength(2);
  });

  test.each([
    ["node_prefix::read service_prefix::read", 0],
    ["node_prefix::read service:x:read", 1],
  ])(
    "of a token with '%s' gets %i errors for a missing service before it runs",
    async (permissions, count) => {
      const { caller, records } = await serverWithToken(permissions);
      const read = { ...NONE, Service: { Verb: "get", Node: "n1", Service: service } };
      expect(txnAccessFaults(caller, [read], records())).toHaveLength(count);
    },
  );

  test.each([
    ["get-tree", ["k"]],
    ["get", []],
  ])(
    "with the verb %s asks for the prefixes %j, so that a recording contains them",
    (Verb, prefixes) => {
      const asked: string[] = [];
      const authorizer = {
        allows: () => true,
        allowsPrefix: (_: string, prefix: string) => asked.push(prefix),
      };
      const op = { ...NONE, KV: { Verb, DirEnt: entry, HasEmptyResult: false } };
      txnAccessFaults({ authorizer } as never, [op], {} as never);
      expect(asked).toEqual(prefixes);
    },
  );

  const CHECKS = ["check-index", "check-session"];
  const WRITES = ["set", "cas", "lock", "unlock", "delete", "delete-cas", "check-not-exists"];

  test.each([
    ["", [...CHECKS, ...WRITES]],
    ["key:k:read", WRITES],
    ["key:k:write", []],
  ])("of a token with '%s' may not use the verbs %j", async (permissions, verbs) => {
    const { caller, records } = await serverWithToken(permissions);
    const all = ["get", "get-or-empty", "get-tree", ...CHECKS, ...WRITES];
    const ops = all.map((Verb) => ({
      ...NONE,
      KV: { Verb, DirEnt: entry, HasEmptyResult: false },
    }));
    expect(txnAccessFaults(caller, ops, records()).map(({ OpIndex }) => all[OpIndex])).toEqual(
      verbs,
    );
  });
});

test.each([
  [false, "key_prefix:a/:read", "allowed"],
  [true, "key_prefix:a/:read", "denied"],
  [true, "key_prefix:b/:list", "denied"],
  [true, "key_prefix:a/:list", "allowed"],
])(
  "with enable_key_list_policy = %s and '%s', both kinds of lists are %s",
  async (enableKeyListPolicy, permissions, outcome) => {
    const { delegate, Token } = await serverWithToken(permissions, {
      ...ACL_CONFIG,
      enableKeyListPolicy,
    });
    expect([
      await outcomeOf(() => delegate.call("KVS.List", query({ Key: "a/", Token }))),
      await outcomeOf(() =>
        delegate.call("KVS.ListKeys", query({ Prefix: "a/", Seperator: "", Token })),
      ),
    ]).toEqual([outcome, outcome]);
  },
);

test.each([
  ["service:web:write", "allowed"],
  ["service_prefix::read peering:read", "denied"],
])("the trust bundle of a peer with '%s' is %s", async (permissions, outcome) => {
  const { caller } = await serverWithToken(permissions);
  const rule = peeringAccess["Peering.TrustBundleRead"] as (caller: ResolvedToken) => unknown;
  expect(await outcomeOf(() => rule(caller))).toBe(outcome);
});
