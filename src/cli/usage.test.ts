import { expect, test } from "vitest";
import { runScripted } from "./testkit.ts";

const REPORT = {
  Now: "2026-12-30T12:00:00Z",
  RecordedSince: "2026-11-30T08:15:00Z",
  PeriodDays: 30,
  Servers: ["s1", "s2", "s3"],
  ServerCount: 3,
};
const FOOTER = "Recorded since 2026-11-30 08:15 UTC by 3 of 3 servers.";
const TIMES = { LastUse: "2026-12-24T11:00:00Z", DaysUsed: 4 };

const run = (args: string, ...bodies: readonly object[]) =>
  runScripted({
    args: args.split(" "),
    responses: bodies.map((body) => ({ status: 200, body: JSON.stringify(body) })),
  });

test("prints the users of a service, and its verdict", async () => {
  const use = {
    ...TIMES,
    AccessorID: "12345678-0000",
    TokenDescription: "checkout\u001b",
    Via: "API",
  };
  const { stdout, requests } = await run("usage service payments", {
    ...REPORT,
    Verdicts: [{ Kind: "service", Name: "payments", Verdict: "used" }],
    Uses: [
      { ...use, Node: "app-12", IsWatching: true, DaysUsed: 30 },
      { ...TIMES, Node: "batch-1", Via: "DNS" },
    ],
  });
  expect(requests).toMatchObject([{ request: "GET /v1/usage/service/payments?since=30d" }]);
  expect(stdout).toBe(`Node     Token                      Via  Last use     Days used
app-12   checkout\\u001b (12345678)  API  now (watch)  30 of 30
batch-1  -                          DNS  6 days ago   4 of 30

Used: service "payments" was looked up in the last 30d.
${FOOTER}
`);
});

test("lists what is unused and what is unknown, with the reason", async () => {
  const Verdicts = [
    { Kind: "token", Name: "t", Verdict: "unknown", Reason: "Ask dc2.", Description: "old" },
    { Kind: "service", Name: "web", Verdict: "used" },
    { Kind: "key", Name: "a/b/", Verdict: "unused", ...TIMES, LastNode: "n1" },
  ];
  const { stdout, requests } = await run("usage unused -since=2d -prefix=a", {
    ...REPORT,
    Verdicts,
  });
  expect(requests).toMatchObject([{ request: "GET /v1/usage/list?prefix=a&since=2d" }]);
  expect(stdout).toBe(`Verdict  Kind   Name  Last use            Description
unused   key    a/b/  6 days ago from n1
unknown  token  t     none recorded       old

In the last 2d: 1 unused, 1 unknown, 1 used.
Unknown: Ask dc2.
${FOOTER}
`);
});

test("prints the graph for Graphviz, with its gaps", async () => {
  const Edges = [
    { FromKind: "service", From: "web", To: "db", ...TIMES },
    { FromKind: "node", From: "web", To: 'a"b', ...TIMES },
  ];
  const { stdout } = await run("usage graph -format=dot", { ...REPORT, Edges, Gaps: ["A gap."] });
  expect(stdout).toBe(`// ${FOOTER}
// Gap: A gap.
digraph usage {
  "node web" -> "a\\"b";
  "node web" [shape=box];
  "web" -> "db";
}
`);
});

test("acl token list adds one line with -last-use, and none without it", async () => {
  const tokens = [{ AccessorID: "t", CreateTime: "2026-01-01T00:00:00Z" }];
  const Verdicts = [{ Kind: "token", Name: "t", Verdict: "used", ...TIMES, LastNode: "n1" }];
  const plain = await run("acl token list", tokens);
  const { stdout } = await run("acl token list -last-use", tokens, { ...REPORT, Verdicts });
  expect(plain.requests).toHaveLength(1);
  expect(stdout).toBe(plain.stdout.replace("UTC\n", "UTC\nLast Use:         6 days ago from n1\n"));
});

test.each(["usage service web -since=1m", "history app/ -diff", "undo 37 -yes"])(
  "says that flags come before the argument: %s",
  async (args) => {
    const { stderr, requests } = await run(args);
    expect(stderr).toBe(
      `Flags must come first: move ${args.split(" ").at(-1)} before the argument\n`,
    );
    expect(requests).toEqual([]);
  },
);
