/** Flags of `rollcall intention` that Consul does not have. testdata/intention.txt has the others. */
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
  ["WEB", true, MATCHES, "Allowed\nThe intention web => db (allow) decides, with precedence 9.\n"],
  ["shop", false, MATCHES, "Denied\nThe intention * => * (deny) decides, with precedence 5.\n"],
  ["shop", true, null, "Allowed\nNo intention matches, so the default policy decides.\n"],
  [
    "api",
    false,
    MATCHES,
    "Denied\nThe intention api => db (1 permission) decides, with precedence 9.\n" +
      "Its permissions decide about single HTTP requests. Other connections are denied.\n",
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
