/**
 * Flags of `rollcall intention` that Consul does not have. testdata/intention.txt has the others.
 */
import { expect, test } from "vitest";
import { runScripted } from "./testkit.ts";

const MATCHES = [
  { SourceName: "api", DestinationName: "db", Permissions: [{ Action: "allow" }], Precedence: 9 },
  { SourceName: "web", DestinationName: "db", Action: "allow", Precedence: 9 },
  { SourceName: "*", DestinationName: "*", Action: "deny", Precedence: 5 },
];
const explain = (source: string, Allowed: boolean, match: { status: number; body: string }) =>
  runScripted({
    args: ["intention", "check", "-explain", source, "db"],
    responses: [{ status: 200, body: JSON.stringify({ Allowed }) }, match],
  });

test.each([
  ["WEB", true, MATCHES, "Allowed\nMatched intention web => db (allow) with precedence 9.\n"],
  ["shop", false, MATCHES, "Denied\nMatched intention * => * (deny) with precedence 5.\n"],
  ["shop", true, null, "Allowed\nNo intention matches, so the default policy applies.\n"],
  [
    "api",
    false,
    MATCHES,
    "Denied\nMatched intention api => db (1 permission) with precedence 9.\n" +
      "Its permissions apply to individual HTTP requests. Other connections are denied.\n",
  ],
])("check -explain names the reason for %s, allowed: %s", async (source, isAllowed, db, stdout) => {
  const result = await explain(source, isAllowed, { status: 200, body: JSON.stringify({ db }) });
  expect(result).toMatchObject({ stdout, exitCode: isAllowed ? 0 : 1 });
});

test("check -explain exits with 2 if the token may not read the intentions", async () => {
  const result = await explain("web", true, { status: 403, body: "Permission denied" });
  expect(result).toMatchObject({ stdout: "Allowed\n", exitCode: 2 });
  expect(result.stderr).toContain("Permission denied");
});

const STORED = [{ ID: "1", SourceName: "a", DestinationName: "b", Action: "deny" }];

test("names can have the default namespace and partition", async () => {
  const names = ["default/a", "default/default/b"];
  const run = (command: readonly string[], ...bodies: readonly unknown[]) =>
    runScripted({
      args: ["intention", ...command, ...names],
      responses: bodies.map((body) => ({ status: 200, body: JSON.stringify(body) })),
    });
  const created = await run(["create", "-deny"], {});
  expect(JSON.parse(created.requests[0]?.body ?? "")).toMatchObject({
    SourceName: "a",
    DestinationName: "b",
    Action: "deny",
  });
  const deleted = await run(["delete"], true);
  expect(deleted.requests[0]?.request).toMatch(/\/exact\?destination=b&source=a$/);
  const explained = await run(["check", "-explain"], { Allowed: false }, { b: STORED });
  expect(explained.stdout).toContain("Matched intention a => b (deny) with precedence");
});

test.each([
  [["create", "team/a", "b"], 1],
  [["create", "-file", "peer.json"], 1],
  [["get", "a", "eu/default/b"], 1],
  [["match", "peer:eu/a"], 1],
  [["check", "team/a", "b"], 2],
])("%j is refused", async (args, exitCode) => {
  const files = { "peer.json": JSON.stringify({ ...STORED[0], SourcePeer: "eu" }) };
  const result = await runScripted({ args: ["intention", ...args], files });
  expect(result).toMatchObject({ exitCode, requests: [] });
  expect(result.stderr).toMatch(
    /Enterprise|cannot specify a peer|SourcePeer field is not supported/,
  );
});
