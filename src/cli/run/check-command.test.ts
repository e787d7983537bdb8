import { expect, test } from "vitest";
import { pause } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { checkCommand } from "./check-command.ts";

function setUp(line: string, outputs: string[] = []) {
  const platform = simPlatform({ seed: 1 });
  platform.host.setEnv("SHELL", "/usr/sbin/nologin");
  platform.processes.register("/bin/sh", async (shell) => {
    if (shell.argv[2] === "hang") await shell.sleep(60_000);
    shell.print(outputs.shift() ?? `password ${shell.env["PASSWORD"]}\n`);
    return Number(shell.argv[2]);
  });

  const lines: string[] = [];
  const log = (text: string) => void lines.push(text);
  const check = checkCommand(platform, { line, env: { PASSWORD: "secret" }, log });
  const { clock } = platform;
  return { lines, clock, check: () => clock.until(check(new AbortController().signal)) };
}

test("passes silently in the system's shell", async () => {
  const { check, lines } = setUp("0");
  expect([await check(), lines]).toEqual([undefined, []]);
});

test("publishes only the status of a failure, and logs its output once", async () => {
  const { check, lines } = setUp("2");
  await check();
  expect(await check()).toBe("The check command exited with status 2");
  expect(lines).toEqual(["The check command printed: password secret"]);
});

test("logs a changed output of the same failure, at most every five seconds", async () => {
  const outputs = ["refused", "denied at 1", "denied at 2", "denied at 3", "denied at 4", "denied"];
  const { check, clock, lines } = setUp("2", outputs);

  while (outputs.length > 0) {
    await check();
    await clock.until(pause(clock, 1000, new AbortController().signal));
  }

  expect(lines).toEqual([
    "The check command printed: refused",
    "The check command printed: denied",
  ]);
});

test("fails after ten seconds", async () => {
  const { check, clock } = setUp("hang");
  const began = clock.now();
  expect(await check()).toBe("The check command did not finish in 10s");
  expect(clock.now() - began).toBe(10_000);
});
