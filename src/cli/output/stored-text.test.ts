/** Text that another user has stored can neither control a terminal nor add a row to a list. */
import { expect, test } from "vitest";
import { ROOT, startLab } from "../acl/lab.testkit.ts";
import { runCli } from "../run-cli.ts";
import { createTestHost } from "../testkit.ts";

const TEXT = "x\u001b[2J\nforged";
const COMMANDS = [
  ["kv tree"],
  ["kv get", "-keys", "a/"],
  ["kv get", "-recurse"],
  ["kv get", "-recurse", "-detailed"],
  ["kv diff", "a/", "b/"],
  ["catalog services", "-tags"],
  ["catalog nodes", "-detailed"],
  ["maint"],
  ["intention list"],
  ["config list", "-kind=service-intentions"],
  ["acl token list"],
  ["acl policy list"],
  ["acl role list"],
  ["snapshot inspect", "-kvdetails", "/backup.snap"],
] as const;

test(
  "lists escape stored text in a terminal, and print it exactly to a pipe",
  { tags: "ci" },
  async () => {
    await using lab = await startLab();
    const Value = Buffer.from(TEXT).toString("base64");
    const keys = [`a/${TEXT}`, "plain"];
    await lab.call(
      "PUT txn",
      keys.map((Key) => ({ KV: { Verb: "set", Key, Value } })),
    );
    const service = { Service: "web", Tags: [TEXT] };
    await lab.call("PUT catalog/register", {
      Node: "n",
      Address: "10.9.9.9",
      NodeMeta: { a: TEXT },
      Service: service,
    });
    await lab.send(`PUT agent/maintenance?enable=true&reason=${encodeURIComponent(TEXT)}`);
    const Sources = [{ Name: "web", Action: "allow" }];
    await lab.call("PUT config", { Kind: "service-intentions", Name: TEXT, Sources });
    for (const kind of ["token", "policy", "role"]) {
      await lab.call(`PUT acl/${kind}`, {
        ...(kind !== "token" && { Name: "a" }),
        Description: TEXT,
      });
    }
    await lab.run(["snapshot save", "/backup.snap"]);

    const run = async (isTerminal: boolean, name: string, ...args: readonly string[]) => {
      const agent = lab.world.agent("c1");
      const terminalSize = () => (isTerminal ? { columns: 80, rows: 24 } : undefined);
      const { host, output } = createTestHost(agent.platform, { terminalSize });
      const flags =
        name === "snapshot inspect" ? [] : [`-http-addr=${agent.host}:8500`, `-token=${ROOT}`];
      await runCli([...name.split(" "), "-h"], createTestHost(agent.platform).host);
      await lab.world.clock.until(runCli([...name.split(" "), ...flags, ...args], host));
      return output.stdout + output.stderr;
    };
    for (const [name, ...args] of COMMANDS) {
      const shown = await run(true, name, ...args);
      expect.soft(shown, name).toContain(String.raw`x\u001b[2J\nforged`);
      expect.soft(shown, name).not.toMatch(/[^\P{Cc}\n\t]|^forged/mu);
      expect.soft(await run(false, name, ...args), name).toContain(TEXT);
    }
    expect.soft(await run(true, "kv get", "\u001b[2J")).not.toContain("\u001b");
    expect(await run(true, "kv get", "plain")).toBe(`${TEXT}\n`);
  },
);
