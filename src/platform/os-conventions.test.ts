import { expect, test } from "vitest";
import { dockerHostOf, nullDevice, shellCommand, temporaryPath } from "./os-conventions.ts";
import { simPlatform } from "./sim/index.ts";

function hostOf(os: string, env: Readonly<Record<string, string>> = {}) {
  const { host } = simPlatform({ seed: 1 });
  host.os = os;
  for (const [name, value] of Object.entries(env)) host.setEnv(name, value);
  return host;
}

test.each([
  [{}, "cmd"],
  [{ ComSpec: "D:\\cmd.exe" }, "D:\\cmd.exe"],
  [{ SHELL: "D:\\pwsh.exe" }, "D:\\pwsh.exe"],
  [{ SHELL: "D:\\Git\\bash.exe" }, "cmd"],
])("with %j, the shell on Windows is %s", (env, shell) => {
  expect(shellCommand(hostOf("windows", env), '"a b" & c')).toEqual({
    argv: [shell, "/C", '""a b" & c"'],
    isVerbatim: true,
  });
});

test.each([
  [{}, "/bin/sh"],
  [{ SHELL: "/bin/zsh" }, "/bin/zsh"],
])("with %j, the shell on macOS is %s", (env, shell) => {
  expect(shellCommand(hostOf("darwin", env), "a b")).toEqual({ argv: [shell, "-c", "a b"] });
});

test.each([
  ["linux", { TEMP: "/other" }, "/tmp/a"],
  ["darwin", { TMPDIR: "/var/folders/T/" }, "/var/folders/T/a"],
  ["windows", { TMP: "D:\\one", TEMP: "D:\\two" }, "D:\\one\\a"],
  ["windows", { TMPDIR: "/tmp" }, "C:\\Windows\\Temp\\a"],
])("on %s with %j, a temporary file is %s", (os, env, path) => {
  expect(temporaryPath(hostOf(os, env), "a")).toBe(path);
});

test.each([
  ["darwin", "/dev/null", "unix:///var/run/docker.sock"],
  ["windows", "NUL", "npipe:////./pipe/docker_engine"],
])("%s discards writes to %s, and has Docker at %s", (os, ...expected) => {
  expect([nullDevice(hostOf(os)), dockerHostOf(hostOf(os))]).toEqual(expected);
});
