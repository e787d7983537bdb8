/**
 * One team floods the history, and a caller without a token the audit log, in a cluster whose ACLs
 * deny by default.
 */
import { expect, test } from "vitest";
import { startTestAgent } from "../../agent/testkit.ts";
import { runCli } from "../run-cli.ts";
import { createTestHost } from "../testkit.ts";

const idOf = (number: number): string => `5e551011-0000-4000-8000-00000000000${number}`;
const [ROOT, LOUD, QUIET] = [idOf(1), idOf(2), idOf(3)];
const HCL = `
  acl { enabled = true default_policy = "deny" tokens { initial_management = "${ROOT}" } }
  audit { enabled = true sink "all" { path = "/audit/audit.json" rotate_bytes = 1000000 rotate_max_files = 2 } }`;
const writes = (prefix: string): string => `key_prefix "${prefix}" { policy = "write" }`;

interface Page {
  readonly Changes: readonly Readonly<{
    Index: number;
    Name: string;
    Count?: number;
    Author?: { Description: string };
  }>[];
  readonly Gaps: readonly Readonly<{ FromIndex: number }>[];
  readonly Next: string;
}

async function start(hcl = HCL) {
  const agent = await startTestAgent(hcl);
  const { platform } = agent;
  const send = async (token: string, request: string, body: unknown = "") => {
    const response = await agent.call(request.replace(" ", " /v1/"), body, token);
    expect(response.status, `${request}: ${response.body.slice(0, 200)}`).toBe(200);
    return response.body;
  };
  const service = 'service "team" { policy = "write" }';
  for (const [Name, SecretID, Rules] of [
    ["loud", LOUD, `${writes("team/")} key "shared" { policy = "write" } ${service}`],
    ["quiet", QUIET, writes("prod/")],
  ]) {
    await send(ROOT, "PUT acl/policy", { Name, Rules });
    await send(ROOT, "PUT acl/token", { SecretID, Description: Name, Policies: [{ Name }] });
  }
  for (const key of ["a", "b"]) await send(QUIET, `PUT kv/prod/${key}`, `value of ${key}`);
  await send(QUIET, "DELETE kv/prod/?recurse");
  const history = async (query: string, token = ROOT) => {
    const pages: Page[] = [];
    for (let before = ""; pages.length === 0 || before !== ""; before = pages.at(-1)?.Next ?? "") {
      pages.push(
        JSON.parse(await send(token, `GET history?limit=1000&${query}&before=${before}`)) as Page,
      );
    }
    const gaps = pages.flatMap(({ Gaps }) => Gaps).filter(({ FromIndex }) => FromIndex > 0);
    const rows = pages.flatMap(({ Changes }) => Changes);
    return {
      rows: rows.map(({ Name, Count = 1, Author }) => `${Name} ${Count} ${Author?.Description}`),
      gaps,
    };
  };
  const restore = async (token: string, ...flags: string[]): Promise<string> => {
    const { host, output } = createTestHost(platform);
    const args = ["kv", "restore", `-token=${token}`, "-recurse", "-yes", ...flags, "prod/"];
    await platform.clock.until(runCli(args, host));
    return output.stdout + output.stderr;
  };
  // The values use up the budget of the token, so that the names of the next request do not fit.
  const flood = async (token: string, prefix: string): Promise<void> => {
    for (let at = 0; at < 66; at += 1) {
      await send(token, `PUT kv/${prefix}large`, String(at).padEnd(512 * 1024));
    }
    const sets = Array.from({ length: 128 }, (_, at) => ({
      KV: { Verb: "set", Key: `${prefix}${at}`.padEnd(1000, "x") },
    }));
    for (const Verb of ["set", "delete", "set", "delete", "set"]) {
      await send(
        token,
        "PUT txn",
        sets.map(({ KV }) => ({ KV: { ...KV, Verb } })),
      );
    }
  };
  return {
    agent,
    flood,
    send,
    history,
    restore,
    [Symbol.asyncDispose]: () => agent[Symbol.asyncDispose](),
  };
}

test(
  "the rows, the undo and the audit records of another team survive",
  { tags: "extended" },
  async () => {
    await using lab = await start();
    const { agent, send, history } = lab;
    const { clock, disk } = agent.platform;
    const large = (at: number): string => String(at).padEnd(512 * 1024, "x");
    await send(LOUD, "PUT kv/shared", "replaced");
    for (let at = 0; at < 66; at += 1) await send(LOUD, `PUT kv/team/pad/${at}`, large(at));
    await send(LOUD, "PUT txn", [
      { KV: { Verb: "delete-tree", Key: "team/pad/" } },
      { KV: { Verb: "set", Key: "shared", Value: "" } },
    ]);
    expect((await history("prefix=shared")).rows).toEqual(["shared 1 loud", "shared 1 loud"]);
    expect(await send(LOUD, "GET kv/shared?versions")).toContain(btoa("replaced"));

    // A development agent has 32 MiB for keys, and 8 MiB for the configuration.
    const headers = { "User-Agent": "\\".repeat(200_000) };
    for (let at = 0; at < 24; at += 1) {
      await send(LOUD, "PUT kv/team/a", large(at));
      const Overrides = Array.from({ length: 64 }, (_, n) => ({
        Name: `u${n}-${at}`.padEnd(7500, "x"),
      }));
      await send(LOUD, "PUT config", {
        Kind: "service-defaults",
        Name: "team",
        UpstreamConfig: { Overrides },
      });
      expect((await clock.until(agent.send({ path: "/v1/agent/self", headers }))).status).toBe(403);
      await clock.run(2000);
    }

    expect(agent.lines.join()).toContain("covers less than history.retention");
    expect(await history("prefix=prod/")).toEqual({
      rows: ["a", "b", "b", "a"].map((key) => `prod/${key} 1 quiet`),
      gaps: [],
    });
    expect((await history("kind=acl&prefix=policy/quiet")).rows).toHaveLength(1);
    expect((await history("kind=config-entry&service=team")).rows).toHaveLength(24);
    expect(await lab.restore(QUIET)).toContain("Success! Reverted 2 changes");
    expect(await send(QUIET, "GET kv/prod/b?raw")).toBe("value of b");
    const audit = [...disk.filesBelow("/audit").keys()].map((path) => Buffer.from(disk.peek(path)));
    expect(Buffer.concat(audit).includes('"name":"prod/","verb":"delete-tree"')).toBe(true);
  },
);

test(
  "a summary is a gap only for its prefixes, and -ignore-gaps passes a gap",
  { tags: "nightly" },
  async () => {
    await using lab = await start();
    const { send, history, flood } = lab;
    await flood(LOUD, "team/");
    const all = await history("kind=key");
    expect([all.rows[0], all.gaps.length]).toEqual(["team/ 128 loud", 1]);
    for (const query of ["kind=key", "prefix=team/"]) {
      const { rows, gaps } = await history(query, QUIET);
      expect([rows.join().includes("team/"), gaps]).toEqual([false, []]);
    }
    expect(await lab.restore(ROOT)).toContain("Success! Reverted 2 changes");

    await send(QUIET, "PUT kv/prod/c", "value of c");
    await send(QUIET, "DELETE kv/prod/?recurse");
    await flood(QUIET, "prod/other/");
    expect(await lab.restore(QUIET)).toMatch(/has a gap.* -ignore-gaps restores/);
    await send(QUIET, "PUT kv/prod/a", "later");
    expect(await lab.restore(QUIET, "-ignore-gaps", "-skip-changed")).toMatch(
      /deleted again on purpose, because .* has a gap.*\nSuccess! Reverted 2 changes/s,
    );
    expect(await send(QUIET, "GET kv/prod/a?raw")).toBe("later");
    expect(await send(QUIET, "GET kv/prod/b?raw")).toBe("value of b");
  },
);

test(
  "gaps do not reveal names to a token that may read but not list them",
  { tags: "nightly" },
  async () => {
    await using lab = await start(
      HCL.replace("enabled = true", "$& enable_key_list_policy = true"),
    );
    const [Name, SecretID] = ["reader", idOf(4)];
    const Rules = `${writes("prod/")} key_prefix "team/" { policy = "read" }`;
    await lab.send(ROOT, "PUT acl/policy", { Name, Rules });
    await lab.send(ROOT, "PUT acl/token", { SecretID, Policies: [{ Name }] });
    // A new policy gives no access to earlier values, so the keys are deleted again.
    await lab.restore(ROOT);
    await lab.send(QUIET, "DELETE kv/prod/?recurse");
    await lab.flood(LOUD, "team/secret/");
    const guess = (prefix: string) => lab.history(`kind=key&prefix=${prefix}`, SecretID);
    expect(await guess("team/s")).toEqual(await guess("team/x"));
    expect(await lab.restore(SecretID)).toContain("Success! Reverted 2 changes");
  },
);
