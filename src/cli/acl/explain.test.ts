import { expect, test } from "vitest";
import { runScripted } from "../testkit.ts";

const TOKEN = { AccessorID: "5e551011", Description: "web" };
const ALLOWED = { ...TOKEN, Allowed: true, Policy: "keys", Rule: 'key "a" { policy = "write" }' };
const DENIED = { ...TOKEN, Allowed: false, Policy: "", Rule: "" };
const run = (args: string, response: unknown) =>
  runScripted({
    args: ["acl", "explain", ...args.split(" ")],
    responses: [{ status: 200, body: JSON.stringify(response) }],
  });

test("prints the decision, and the rule that decides", async () => {
  const allowed = await run("key a write", ALLOWED);
  expect(allowed.stdout).toBe(
    'Allowed:  key:write on "a"\n' +
      "Token:    5e551011 (web)\n" +
      'Because:  key "a" { policy = "write" } in policy keys\n',
  );
  expect(allowed.exitCode).toBe(0);

  const denied = await run("-accessor=5e551011 operator read", DENIED);
  expect(denied.stdout).toContain("Denied:   operator:read\n");
  expect(denied.stdout).toContain("the default policy applies");
  expect(denied.exitCode).toBe(2);
  expect(denied.requests[0]?.request).toBe(
    "GET /v1/acl/explain?access=read&accessor=5e551011&name=&resource=operator",
  );
});

test("-who lists the tokens that allow the access", async () => {
  const { stdout, exitCode } = await run("-who key a write", [ALLOWED]);
  expect(stdout).toBe('5e551011 (web)\n    key "a" { policy = "write" } in policy keys\n');
  expect(exitCode).toBe(0);
  expect((await run("-who key a write", [])).exitCode).toBe(2);
});

test("rejects a wrong number of arguments", async () => {
  const { stderr, exitCode, requests } = await run("key", ALLOWED);
  expect(stderr).toContain("Expected a resource, its name and an access level");
  expect([exitCode, requests]).toEqual([1, []]);
});
