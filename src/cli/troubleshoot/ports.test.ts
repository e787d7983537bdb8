import { expect, test } from "vitest";
import { AGENT_ADDRESS, runScripted } from "../testkit.ts";

test("troubleshoot ports: tells which ports accept connections", async () => {
  const [host = "", port = ""] = AGENT_ADDRESS.split(":");
  const args = ["troubleshoot", "ports", `-host=${host}`, `-ports=${port},1`];
  expect(await runScripted({ args })).toMatchObject({
    exitCode: 0,
    stdout:
      `TCP: Port ${port} on ${host} is open.\n` +
      `TCP: Port 1 on ${host} is closed, unreachable, or the connection timed out.\n`,
  });
  const invalid = await runScripted({ args: [...args.slice(0, 3), "-ports=x"] });
  expect(invalid).toMatchObject({ exitCode: 1, stderr: "Invalid port: x\n" });
});
