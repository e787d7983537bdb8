import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { expect, test } from "vitest";
import { simPlatform } from "../../platform/sim/index.ts";
import type { ChildRequest, CliHost } from "../base/command.ts";
import { openSyslog } from "./syslog.ts";

function hostWithLogger() {
  const started: ChildRequest[] = [];
  const written: string[] = [];
  const startChild: CliHost["startChild"] = async (request) => {
    started.push(request);
    return {
      pid: 7,
      kill: () => {},
      ended: new Promise(() => {}),
      unref: () => {},
      write: (text) => void written.push(text),
      endInput: () => void written.push("end"),
    };
  };
  const host = { platform: simPlatform({ seed: 1 }), startChild } as unknown as CliHost;
  return { host, started, written };
}

test("prefixes each line with facility and severity, for text and JSON records", async () => {
  const { host, started, written } = hostWithLogger();
  {
    using syslog = await openSyslog("local3", host);
    syslog.write("2026-01-02T03:04:05.006Z [WARN]  agent: two\nlines [ERROR]");
    syslog.write('{"@level":"info","@message":"x"}');
  }
  expect(started[0]?.argv.slice(0, 2)).toEqual(["logger", "--prio-prefix"]);
  expect(written).toEqual([
    "<156>agent: two\n<156>lines [ERROR]\n",
    '<157>{"@level":"info","@message":"x"}\n',
    "end",
  ]);
});

test("refuses an unknown facility", async () => {
  const { host } = hostWithLogger();
  await expect(openSyslog("LOCAL9", host)).rejects.toThrow("invalid syslog facility: LOCAL9");
});

test.runIf(process.platform === "linux" && existsSync("/usr/bin/logger"))(
  "the real logger makes one entry of a long record",
  async () => {
    const { host, started, written } = hostWithLogger();
    const record = JSON.stringify({ "@level": "info", service: "é".repeat(8192) });
    using syslog = await openSyslog("local3", host);
    syslog.write(record);

    const argv = [...(started[0]?.argv.slice(1) ?? []), "--no-act", "--stderr"];
    const options = { input: written.join(""), encoding: "utf8" } as const;
    const { stderr } = spawnSync("logger", [...argv, "--socket-errors=off"], options);
    expect(stderr.replaceAll(/^<157>.*? consul\[\d+\]: /gm, "")).toBe(`${record}\n`);
  },
);
