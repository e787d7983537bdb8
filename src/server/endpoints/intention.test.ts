import { expect, test, vi } from "vitest";
import {
  ZERO_INTENTION,
  type Intention,
  type OpaqueRecord,
  type ServiceIntentions,
} from "../../model/index.ts";
import type { Instant } from "../../platform/index.ts";
import { finishMigrationCommand } from "../state/index.ts";
import { endpointsUnderTest, query } from "./testkit.ts";

const UNKNOWN = "11111111-2222-3333-4444-555555555555";
type Server = ReturnType<typeof endpointsUnderTest>;
type Op = "create" | "update" | "upsert" | "delete";

const apply = ({ delegate }: Server, Op: Op, fields: Partial<Intention>) =>
  delegate.call("Intention.Apply", {
    Datacenter: "",
    Op,
    Intention: { ...ZERO_INTENTION, ...fields },
  });
const allow = (
  SourceName: string,
  DestinationName: string,
  Action: "allow" | "deny" = "allow",
) => ({
  SourceName,
  DestinationName,
  Action,
});

test("the intention with the most exact names decides", async () => {
  const server = endpointsUnderTest();
  const isAllowed = async (Source: string, Destination: string): Promise<boolean> =>
    (await server.delegate.call("Intention.Check", query({ Source, Destination }))).Allowed;
  expect(await isAllowed("web", "db")).toBe(true);
  await apply(server, "create", allow("*", "*", "deny"));
  await apply(server, "create", allow("web", "*"));
  const ID = await apply(server, "create", allow("*", "db", "deny"));
  expect(await isAllowed("web", "api")).toBe(true);
  expect(await isAllowed("web", "db")).toBe(false);
  await apply(server, "update", { ID, ...allow("cli", "db", "deny") });
  expect(await isAllowed("WEB", "db")).toBe(true);
  expect(await isAllowed("cli", "db")).toBe(false);
  await apply(server, "delete", { ID });
  expect(await isAllowed("cli", "db")).toBe(false);

  const { value } = await server.delegate.call(
    "Intention.Match",
    query({ By: "source" as const, Names: ["web", "*"] }),
  );
  expect(value.Matches.map((found) => found.map(({ Precedence }) => Precedence))).toEqual([
    [6, 5],
    [5],
  ]);
});

test.each<[Op, Partial<Intention>, string]>([
  [
    "create",
    {},
    "3 errors occurred:\n\t* SourceName must be set\n\t* DestinationName must be set\n\t* Action must be set to 'allow' or 'deny'\n\n",
  ],
  ["create", allow("w*", "db"), "wildcard character '*' cannot be used with partial values"],
  ["create", { ...allow("a", "b"), ID: "x" }, "ID must be empty when creating a new intention"],
  ["create", { ...allow("a", "b"), SourceNS: "x" }, "Namespaces is a Consul Enterprise feature"],
  [
    "update",
    { ...allow("a", "b"), ID: UNKNOWN },
    `Cannot modify non-existent intention: '${UNKNOWN}'`,
  ],
  ["delete", { ID: UNKNOWN }, `Cannot delete non-existent intention: '${UNKNOWN}'`],
  ["delete", { ID: "x" }, "failed config entry lookup: index error: UUID must be 36 characters"],
])("%s %o: %s", async (op, fields, error) => {
  await expect(apply(endpointsUnderTest(), op, fields)).rejects.toThrow(error);
});

test("refuses names that match the same intentions too often", async () => {
  const sources = Array.from({ length: 200 }, (_, at) => ({ Name: `s${at}`, Action: "allow" }));
  const { delegate } = migratedServer(entryOf(sources));
  const match = (count: number) => {
    const Names = Array<string>(count).fill("db");
    return delegate.call("Intention.Match", query({ By: "destination" as const, Names }));
  };
  expect((await match(501)).value.Matches.flat().length).toBe(100_200);
  await expect(match(502)).rejects.toThrow("limit: repeated_mesh_records");
});

test("compares the names of a query with all intentions in linear time", async () => {
  const server = endpointsUnderTest();
  const Names = Array.from({ length: 100 }, (_, at) => `s${at}`);
  for (const name of Names) await apply(server, "create", allow(name, "db"));
  using folds = vi.spyOn(String.prototype, "toLowerCase");
  const { value } = await server.delegate.call(
    "Intention.Match",
    query({ By: "source" as const, Names }),
  );
  expect(folds.mock.calls.length).toBeLessThan(1000);
  expect(value.Matches.flat().map(({ SourceName }) => SourceName)).toEqual(Names);
  // A name can have thousands of characters.
  await server.delegate.call("Intention.Check", query({ Source: "long", Destination: "db" }));
  await server.delegate.call(
    "ConfigEntry.Get",
    query({ Kind: "service-intentions", Name: "long" }),
  );
  expect(folds.mock.contexts.filter((text) => text === "long").length).toBeLessThan(10);
});

test("slow writes that wait for each other and are refused run in portions", async () => {
  const server = endpointsUnderTest();
  const { clock } = server.platform;
  let nowMs = 0;
  let refusedCount = 0;
  using slow = vi.spyOn(clock, "now").mockImplementation(() => (nowMs += 20) as Instant);
  const writes = Array.from({ length: 50 }, () =>
    apply(server, "delete", { ID: UNKNOWN }).catch(() => (refusedCount += 1)),
  );
  await clock.settle();
  expect(refusedCount).toBeLessThanOrEqual(2);
  slow.mockRestore();
  await clock.until(Promise.all(writes));
  expect(refusedCount).toBe(50);
});

function migratedServer(...entries: readonly object[]): Server {
  const server = endpointsUnderTest();
  server.apply(finishMigrationCommand());
  for (const Entry of entries as readonly OpaqueRecord[]) {
    server.apply({ type: "ConfigEntry", body: { Datacenter: "", Op: "upsert", Entry } });
  }
  return server;
}
const entryOf = (Sources: readonly object[], fields: object = {}) => ({
  Kind: "service-intentions",
  Name: "db",
  Sources: Sources.map((source) => ({ Type: "consul", Precedence: 9n, ...source })),
  ...fields,
});
const check = async ({ delegate }: Server, Source: string): Promise<boolean> =>
  (await delegate.call("Intention.Check", query({ Source, Destination: "db" }))).Allowed;

test("denies a source that needs a JWT, and keeps the requirement when it is written back", async () => {
  const JWT = { Providers: [{ Name: "idp", VerifyClaims: null }] };
  const sources = [
    { Name: "web", Action: "allow" },
    { Name: "pay", Peer: "east", Action: "allow" },
  ];
  const server = migratedServer({ Kind: "jwt-provider", Name: "idp" }, entryOf(sources, { JWT }));
  expect(await check(server, "web")).toBe(false);
  const { intentions } = server.store.view();
  const [web] = intentions.all();
  await apply(server, "upsert", { ...web, Description: "changed" });
  const Entry = intentions.entry("db") as ServiceIntentions;
  await server.delegate.call("ConfigEntry.Apply", {
    Datacenter: "",
    Op: "upsert",
    Entry: { ...Entry, Meta: { a: "b" } },
  });
  expect(intentions.entry("db")).toMatchObject({
    JWT,
    Meta: { a: "b" },
    Sources: [{ Description: "changed" }, sources[1]],
  });
  await expect(apply(server, "upsert", { ...allow("web", "other"), JWT })).rejects.toThrow(
    "JWT applies to all sources",
  );
});

test("denies the sources of an entry with an unknown field, and does not remove the field", async () => {
  const server = migratedServer(entryOf([{ Name: "web", Action: "allow", Future: true }]));
  expect(await check(server, "web")).toBe(false);
  await expect(apply(server, "upsert", allow("cli", "db"))).rejects.toThrow("would remove Future");
});

test("denies a source that Consul has stored twice, in different case, unless both allow it", async () => {
  const Sources = ["Web allow", "web deny", "Api allow", "api allow"].map((row) => {
    const [Name, Action] = row.split(" ");
    return { Name, Action };
  });
  const server = migratedServer(entryOf(Sources));
  expect([await check(server, "web"), await check(server, "api")]).toEqual([false, true]);
});

test("refuses an intention with an ID in an entry without IDs", async () => {
  const server = migratedServer(entryOf([{ Name: "api", Action: "deny" }]));
  await expect(apply(server, "create", allow("web", "db"))).rejects.toThrow(
    "cannot use legacy intention API",
  );
});

test(
  "single writes do not grow an entry beyond one log command, or the rules of Envoy",
  { tags: "ci" },
  async () => {
    const server = migratedServer(entryOf([{ Name: "web", Action: "allow" }]));
    const write = (count: number, Action: "allow" | "deny") => {
      const path = { PathExact: "", PathPrefix: "/".repeat(9000), PathRegex: "" };
      const HTTP = { ...path, Header: null, Methods: null };
      const Permissions = Array.from({ length: count }, () => ({ Action, HTTP, JWT: null }));
      return apply(server, "upsert", { ...allow("a", "b"), Action: "", Permissions });
    };
    await expect(write(1000, "deny")).rejects.toThrow("limit: command_size");
    await expect(write(100, "allow")).rejects.toThrow("limit: intention_rules_size");
  },
);

test("tells long names with the same start apart, once all servers do", async () => {
  const [a, b] = ["x".repeat(4096) + "a", "x".repeat(4096) + "b"];
  const server = migratedServer(entryOf([{ Name: a, Action: "allow" }]));
  server.others.consulServer = "old";
  await expect(apply(server, "upsert", allow(b, "db", "deny"))).rejects.toThrow("Server old must");
  server.others.consulServer = undefined;
  await apply(server, "upsert", allow(b, "db", "deny"));
  expect([await check(server, a), await check(server, b)]).toEqual([true, false]);
});
