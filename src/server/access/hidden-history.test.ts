/**
 * The history tells a token nothing that it may not read. Two servers apply the same random
 * requests, but the second one omits or alters all that an oracle hides from the token. Both must
 * give it equal responses (noninterference: Goguen and Meseguer, 1982). As in all of Consul's API,
 * an index tells that something was written. `SIZE` sets the number of policies, `SEED` the
 * first one.
 */
import { expect, test } from "vitest";
import { testConfig } from "../../config/testkit.ts";
import { decodeConfigEntry } from "../../mesh/config-entries/index.ts";
import { formatTime, timeAt } from "../../encoding/go/index.ts";
import { startTestServer, type Handlers } from "../../http/testkit.ts";
import {
  CHANGE_KINDS,
  ZERO_POLICY,
  ZERO_TOKEN,
  type Command,
  type TxnOp,
} from "../../model/index.ts";
import { SimRandom } from "../../platform/sim/index.ts";
import { ALL_CHANGES, kvs, query, registration, session } from "../endpoints/testkit.ts";
import { aclCommand, configEntryCommand, finishMigrationCommand } from "../state/index.ts";
import { ACL_CONFIG, aclUnderTest, MANAGEMENT_SECRET } from "./testkit.ts";

const POLICIES = Number(process.env["SIZE"] ?? (process.env["FULL_SIZE"] === "1" ? 1000 : 20));
const SEED = Number(process.env["SEED"] ?? 1);
const REQUESTS = 60;
const FIRST_INDEX = 100;
const START_MS = 1_700_000_000_000;

/**
 * The names of nodes, services and keys. Config entries also have `A`, which replaces `a`, and has
 * its permissions.
 */
const NAMES = ["a", "ab", "abc", "b", "ba"];
const KEYS = [...NAMES, "a/1", "a/2", "b/1"];
const MANY_KEYS = Array.from({ length: 140 }, (_, at) => `${at % 2 ? "ab" : "a"}/many/${at}`);
const STATUSES = ["passing", "warning", "critical"];
const uuid = (number: number): string =>
  `aaaaaaaa-0000-4000-8000-${String(number).padStart(12, "0")}`;
const [TOKEN, AUTHORS] = [uuid(1), [uuid(2), uuid(3)]];
/** Two nodes have the same address. */
const addressOf = (node: string): string => `10.0.0.${Math.min(NAMES.indexOf(node), 3)}`;

class Dice extends SimRandom {
  below(count: number): number {
    return this.between(0, count - 1);
  }
  pick<T>(items: readonly T[]): T {
    return items[this.below(items.length)] as T;
  }
}

const LEVELS = ["deny", "read", "list", "write"] as const;
type Level = (typeof LEVELS)[number];
interface Rule {
  readonly resource: string;
  readonly name: string;
  readonly isPrefix: boolean;
  readonly level: Level;
  readonly intentions: Level | undefined;
}
interface Policy {
  readonly rules: readonly Rule[];
  readonly defaultPolicy: "allow" | "deny";
  readonly enableKeyListPolicy: boolean;
}
const isUnnamed = (resource: string): boolean => ["acl", "mesh", "operator"].includes(resource);

function randomPolicy(random: Dice): Policy {
  const rules = new Map<string, Rule>();
  for (const resource of ["key", "node", "service", "session", "acl", "mesh", "operator"]) {
    for (let left = random.below(isUnnamed(resource) ? 2 : 5); left > 0; left -= 1) {
      const name = isUnnamed(resource) ? "" : random.pick(["", "", "a/many/1", ...KEYS]);
      const isPrefix = !isUnnamed(resource) && (name === "" || random.below(2) === 0);
      const level = random.pick(LEVELS.filter((one) => one !== "list" || resource === "key"));
      const intentions =
        resource === "service"
          ? random.pick([undefined, "deny", "read", "write"] as const)
          : undefined;
      rules.set(`${resource} ${name} ${isPrefix}`, { resource, name, isPrefix, level, intentions });
    }
  }
  const defaultPolicy = random.below(4) === 0 ? "allow" : "deny";
  return { rules: [...rules.values()], defaultPolicy, enableKeyListPolicy: random.below(4) === 0 };
}

const toHcl = ({ resource, name, isPrefix, level, intentions }: Rule): string =>
  isUnnamed(resource)
    ? `${resource} = "${level}"`
    : `${resource}${isPrefix ? "_prefix" : ""} "${name}" { policy = "${level}" ${intentions ? `intentions = "${intentions}"` : ""} }`;

/** Follows Consul's documentation of rules, and uses no code of the product. */
function oracleOf({ rules, defaultPolicy, enableKeyListPolicy }: Policy) {
  const ruleOf = (resource: string, name: string): Rule | undefined =>
    rules
      .filter(
        (rule) =>
          rule.resource === resource &&
          (rule.isPrefix ? name.startsWith(rule.name) : name === rule.name),
      )
      .toSorted(
        (a, b) => Number(a.isPrefix) - Number(b.isPrefix) || b.name.length - a.name.length,
      )[0];
  const levelOf = (resource: string, name: string): Level => {
    const rule = ruleOf(resource === "intention" ? "service" : resource, name.toLowerCase());
    if (rule === undefined && resource === "mesh") return levelOf("operator", "");
    if (rule === undefined) {
      return defaultPolicy === "allow" && resource !== "acl" ? "write" : "deny";
    }
    if (resource !== "intention") return rule.level;
    return rule.intentions ?? (rule.level === "deny" ? "deny" : "read");
  };
  const has = (level: Level, resource: string, name = ""): boolean =>
    LEVELS.indexOf(levelOf(resource, name)) >= LEVELS.indexOf(level);
  const resourceOf = (kind: string): string =>
    kind === "service-intentions" ? "intention" : "service";
  return {
    reads: (resource: string, name?: string) =>
      has(resource === "key" && enableKeyListPolicy ? "list" : "read", resource, name),
    writes: (resource: string, name?: string) => has("write", resource, name),
    readsEntry: (kind: string, name: string) =>
      kind === "proxy-defaults" ||
      (kind === "exported-services" ? has("read", "mesh") : has("read", resourceOf(kind), name)),
    writesEntry: (kind: string, name: string) =>
      kind.startsWith("service-") ? has("write", resourceOf(kind), name) : has("write", "mesh"),
  };
}
type Oracle = ReturnType<typeof oracleOf>;
const ALL: Oracle = {
  reads: () => true,
  writes: () => true,
  readsEntry: () => true,
  writesEntry: () => true,
};

/** Draws a request. Its result gives the command without what an oracle hides. */
type Draw = (random: Dice) => (oracle: Oracle) => Command | false;

const writeKeys: Draw = (random) => {
  const keys = random.below(8) === 0 ? MANY_KEYS : [random.pick(KEYS), random.pick(KEYS)];
  const ops = keys.map((key) => ({
    key,
    verb: random.below(4) ? "set" : "delete",
    value: random.below(3),
  }));
  return ({ reads, writes }) => {
    const Ops = ops
      .filter(({ key }) => reads("key", key))
      .map(({ key, verb, value }): TxnOp => {
        const number = writes("key", key) ? value : value + 10;
        const { DirEnt } = kvs("set", key, {
          Value: Uint8Array.of(number),
          Flags: BigInt(number),
        }).body;
        return {
          KV: { Verb: verb, DirEnt, HasEmptyResult: false },
          Node: null,
          Service: null,
          Check: null,
        };
      });
    return { type: "Txn", body: { Datacenter: "dc1", Ops } };
  };
};

const deleteTree: Draw = (random) => {
  const prefix = random.pick(["", "a", "a/", "ab", "b"]);
  return () => kvs("delete-tree", prefix);
};

/**
 * The instance `shared` and its check move between services. A hidden service cannot be omitted
 * there, so it gets another status.
 */
const register: Draw = (random) => {
  const [node, name, status] = [random.pick(NAMES), random.pick(NAMES), random.below(3)];
  const ID = random.pick([name, "shared", "shared", ""]);
  return ({ reads }) => {
    const isHidden = ID !== "" && !reads("service", name);
    const Status = STATUSES[(status + Number(isHidden)) % 3] as string;
    const checks = [{ CheckID: `of ${ID}`, ServiceID: ID, Status, Output: `${isHidden}` }];
    const parts =
      isHidden && ID !== "shared" ? {} : { checks, service: ID ? { ID, Service: name } : null };
    return (
      reads("node", node) && {
        type: "Register",
        body: registration(node, { address: addressOf(node), ...parts }),
      }
    );
  };
};

const deregister: Draw = (random) => {
  const [Node, ServiceID] = [random.pick(NAMES), random.pick(["", "shared", ...NAMES])];
  return () => ({ type: "Deregister", body: { Datacenter: "dc1", Node, ServiceID, CheckID: "" } });
};

const writeSession: Draw = (random) => {
  const [at, op] = [random.below(NAMES.length), random.pick(["create", "destroy"] as const)];
  const Node = `${NAMES[at]}-holder`;
  return ({ reads }) =>
    reads("session", Node) && session(op, { ID: uuid(10 + at), Node, NodeChecks: [] });
};

const writeEntry: Draw = (random) => {
  const [Kind, Name] = random.pick([
    ...["service-defaults", "service-intentions", "service-intentions", "ingress-gateway"].map(
      (kind) => [kind, random.pick(["a", "A", "a", "A", "ab", "b"])] as const,
    ),
    ["proxy-defaults", "global"],
    ["exported-services", "default"],
  ] as const);
  const [op, value] = [random.below(4) ? "upsert" : "delete", random.below(2)] as const;
  return ({ readsEntry, writesEntry }) => {
    const Meta = { value: String(writesEntry(Kind, Name) ? value : value + 10) };
    const Sources = [{ Name: "web", Action: value ? "allow" : "deny" }];
    const entry = { Kind, Name, Meta, ...(Kind === "service-intentions" && { Sources }) };
    return (
      readsEntry(Kind, Name) && configEntryCommand(op, decodeConfigEntry(JSON.stringify(entry)))
    );
  };
};

/**
 * No token gets the secret or the description of another token. Policies have earlier versions for
 * `acl:read`.
 */
const writeAcl: Draw = (random) => {
  const [ID, choice] = [uuid(20 + random.below(2)), random.below(4)];
  return (oracle) => {
    const Description = oracle === ALL ? "one" : "other";
    const commands = [
      aclCommand.setPolicy({ ...ZERO_POLICY, ID, Name: ID }),
      aclCommand.deletePolicies(ID),
      aclCommand.setToken({
        ...ZERO_TOKEN,
        AccessorID: ID,
        SecretID: Description + ID,
        Description,
      }),
      aclCommand.deleteTokens(ID),
    ];
    return oracle.reads("acl") && (commands[choice] as Command);
  };
};

const DRAWS = [
  writeKeys,
  writeKeys,
  writeKeys,
  deleteTree,
  register,
  register,
  register,
  deregister,
  writeSession,
  writeEntry,
  writeEntry,
  writeEntry,
  writeAcl,
];

interface Row extends Readonly<Record<"Kind" | "Action" | "Name", string>> {
  readonly Node?: string;
  readonly Service?: string;
  readonly Author?: object;
  readonly Previous?: { readonly Value: string };
}

/** Starts a server with the requests of a seed, as far as the oracle shows them. */
async function startServer(seed: number, policy: Policy, oracle: Oracle) {
  const { store, apply, delegate, platform } = await aclUnderTest({ ...ACL_CONFIG, ...policy });
  apply(finishMigrationCommand());
  apply(
    aclCommand.setPolicy({
      ...ZERO_POLICY,
      ID: TOKEN,
      Name: "p",
      Rules: policy.rules.map(toHcl).join("\n"),
    }),
  );
  const Policies = [{ ID: TOKEN, Name: "p" }];
  for (const id of [TOKEN, ...AUTHORS]) {
    apply(
      aclCommand.setToken({
        ...ZERO_TOKEN,
        AccessorID: id,
        SecretID: id,
        Description: `of ${id}`,
        Policies,
      }),
    );
  }
  for (const name of NAMES) {
    apply({ type: "Register", body: registration(`${name}-holder`, { address: "10.1.0.1" }) });
  }
  const random = new Dice(`requests ${seed}`);
  for (let at = 0; at < REQUESTS; at += 1) {
    const command = random.pick(DRAWS)(random)(oracle);
    const [accessorId, source] = [random.pick(AUTHORS), addressOf(random.pick(NAMES))];
    const author = oracle.reads("acl") ? { accessorId, source } : { accessorId: "", source: "" };
    if (command) {
      store.apply(FIRST_INDEX + at, command, { wallMs: START_MS + at * 1000, ...author });
    }
  }
  // Every token sees this change, so both servers report the same index.
  store.apply(
    2 * FIRST_INDEX,
    configEntryCommand("upsert", decodeConfigEntry('{"Kind":"proxy-defaults","Name":"global"}')),
  );
  const handlers: Handlers = {
    "Internal.RecentChanges": (args) => delegate.call("Internal.RecentChanges", args),
    "KVS.Versions": (args) => delegate.call("KVS.Versions", args),
  };
  const http = await startTestServer({ platform, handlers, config: { http: testConfig.http } });
  const get = async (path: string, token = TOKEN) => {
    const sent = http.send({ path: `/v1/${path}`, headers: { "X-Consul-Token": token } });
    const response = await platform.clock.until(sent);
    // Node's server takes `Date` from the real clock.
    return { ...response, headers: response.headers.filter(([name]) => name !== "Date") };
  };
  return {
    get,
    /** Returns the responses of all pages. */
    async list(parameters: string, token = TOKEN) {
      const pages = [];
      for (let before = ""; pages.length === 0 || before !== "";) {
        const page = await get(`history?${parameters}&before=${before}`, token);
        before = page.status === 200 ? (JSON.parse(page.body) as { Next: string }).Next : "";
        // The one exception: the number of hidden keys in a request that the token sees a part of.
        const hiddenCount = /\{"Index":\d+,"Reason":"permission","Prefix":"",[^}]*\}/;
        const isExempt = parameters.includes("request=") && !page.body.includes('"Changes":[]');
        pages.push(isExempt ? { ...page, body: page.body.replace(hiddenCount, "") } : page);
      }
      return pages;
    },
    /** Calls the server without the filters of the HTTP API. */
    call: () =>
      platform.clock.until(
        delegate.call("Internal.RecentChanges", query({ ...ALL_CHANGES, Token: TOKEN })),
      ),
    [Symbol.asyncDispose]: () => http[Symbol.asyncDispose](),
  };
}

function randomParameters(random: Dice): string {
  const index = (): number => FIRST_INDEX + random.below(REQUESTS);
  const time = (): string => formatTime(timeAt(START_MS + random.below(REQUESTS) * 1000));
  const all = [
    `kind=${random.pick(CHANGE_KINDS)}`,
    `prefix=${random.pick([...KEYS, "a/many/", "service-defaults/", "token/"])}`,
    `service=${random.pick(NAMES)}`,
    `author=${random.pick(AUTHORS)}`,
    `since=${time()}`,
    `until=${time()}`,
    `after=${index()}`,
    `request=${index()}`,
    "values",
  ];
  return [...all.filter(() => random.below(5) === 0), `limit=${random.pick([30, 100])}`].join("&");
}

/** Returns what the oracle allows of a row that a management token gets. */
function allowedPartOf(row: Row, { reads, writes, readsEntry, writesEntry }: Oracle) {
  const { Kind, Name, Node = "", Service, Previous } = row;
  const [kind = "", name = ""] =
    Kind === "intention" ? ["service-intentions", Name] : Name.split("/");
  const isEntry = Kind === "intention" || Kind === "config-entry";
  const isShown = isEntry
    ? readsEntry(kind, name)
    : Kind === "key" || Kind === "acl"
      ? reads(Kind, Kind === "key" ? Name : "")
      : reads(Kind === "session" ? Kind : "node", Node) && (!Service || reads("service", Service));
  const hasValue = isEntry ? writesEntry(kind, name) : Kind === "acl" || writes("key", Name);
  return isShown
    ? [
        summaryOf({
          ...row,
          Previous: hasValue ? Previous : undefined,
          Author: reads("acl") ? row.Author : undefined,
        } as Row),
      ]
    : [];
}
const summaryOf = ({ Kind, Action, Name, Previous, Author }: Row): string =>
  `${Kind} ${Action} ${Name} ${Previous?.Value} ${Author !== undefined}`;
const rowsOf = (pages: readonly { body: string }[]): Row[] =>
  pages.flatMap(({ body }) => (JSON.parse(body) as { Changes: Row[] }).Changes);

test(
  `${POLICIES} random policies get what they may read, and nothing else`,
  { tags: "ci", timeout: 60_000 + POLICIES * 2000 },
  async () => {
    let shown = "";
    for (let seed = SEED; seed < SEED + POLICIES; seed += 1) {
      const random = new Dice(`policy ${seed}`);
      const policy = randomPolicy(random);
      const oracle = oracleOf(policy);
      const title = `SEED=${seed} ${policy.defaultPolicy} ${policy.enableKeyListPolicy}\n${policy.rules.map(toHcl).join("\n")}\n`;
      await using whole = await startServer(seed, policy, ALL);
      await using part = await startServer(seed, policy, oracle);
      const all = "values&limit=1000";
      const pages = await whole.list(all);
      const allowed = rowsOf(await whole.list(all, MANAGEMENT_SECRET)).flatMap((row) =>
        allowedPartOf(row, oracle),
      );
      expect(rowsOf(pages).map(summaryOf), title).toEqual(allowed);
      expect(rowsOf(pages), title).toEqual(rowsOf(await part.list(all)));
      for (const parameters of [
        "limit=25",
        ...Array.from({ length: 4 }, () => randomParameters(random)),
      ]) {
        const responses = await whole.list(parameters);
        expect(responses, title + parameters).toEqual(await part.list(parameters));
        if (seed < SEED + 20) shown += JSON.stringify([responses, pages]);
      }
      expect(await whole.call(), title).toEqual(await part.call());
      for (const key of KEYS) {
        const [one, other] = [
          await whole.get(`kv/${key}?versions`),
          await part.get(`kv/${key}?versions`),
        ];
        expect([one.status === 403, one.body], title + key).toEqual([
          !oracle.writes("key", key),
          other.body,
        ]);
      }
    }
    for (const field of ["Count", "Previous", "Withheld", "Author", "Before", "IsRecursive", "→"]) {
      expect(Buffer.from(shown, "latin1").includes(field), `some response has ${field}`).toBe(true);
    }
  },
);
