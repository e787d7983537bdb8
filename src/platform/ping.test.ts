import { expect, test } from "vitest";
import { answersPing } from "./ping.ts";
import { simPlatform } from "./sim/index.ts";

async function ping(os: string, address: string, code: number, output = "") {
  const platform = simPlatform({ seed: 1 });
  platform.host.os = os;
  let command = "";
  for (const name of ["ping", "ping6"]) {
    platform.processes.register(name, ({ argv, print }) => {
      command = argv.join(" ");
      print(output);
      return code;
    });
  }

  const isUp = await answersPing(platform, address, new AbortController().signal);
  return { command, isUp };
}

test.each([
  ["linux", "10.0.0.1", "ping -n -c 1 -W 3", ""],
  ["darwin", "10.0.0.1", "ping -n -c 1 -W 3000", ""],
  ["darwin", "fd00::1", "ping6 -n -c 1", ""],
  ["windows", "10.0.0.1", "ping -n 1 -w 3000", "Reply from 10.0.0.1: bytes=32 time<1ms TTL=64"],
  ["windows", "fd00::1", "ping -n 1 -w 3000", "Reply from fd00::1: time<1ms"],
])("%s reaches %s with %s", async (os, address, start, output) => {
  expect(await ping(os, address, 0, output)).toEqual({
    command: `${start} ${address}`,
    isUp: true,
  });
});

test.each([
  ["linux", 1, false],
  ["linux", 2, undefined],
  ["linux", -1, undefined],
  ["darwin", 2, false],
  ["darwin", 64, undefined],
  ["windows", 1, false],
])("on %s, exit code %i means %s", async (os, code, expected) => {
  expect((await ping(os, "10.0.0.1", code)).isUp).toBe(expected);
});

test("on Windows, a router's reply does not count", async () => {
  const output = "Reply from 10.0.0.254: Destination host unreachable.";
  expect((await ping("windows", "10.0.0.1", 0, output)).isUp).toBe(false);
});
