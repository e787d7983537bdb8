import { expect, test } from "vitest";
import { resolveCommand } from "./windows-processes.ts";

const FILES = [
  "C:\\My Tools\\npm.cmd",
  "C:\\My Tools\\node.cmd",
  "C:\\bin\\node.exe",
  "D:\\a.BAT",
  "C:\\bin\\python3.11.exe",
  "local.exe",
  ".\\local.exe",
];
const wrap = (...argv: [string, ...string[]]) =>
  resolveCommand({ argv }, '.;C:\\bin;"C:\\My Tools"', (path) => FILES.includes(path));

test.each([
  ["npm", "start", '""C:\\My Tools\\npm.cmd" start"'],
  ["D:/a.BAT", 'x" & y', '"D:\\a.BAT "x"" & y""'],
])("runs the batch file %s with cmd", (program, argument, line) => {
  expect(wrap(program, argument)).toEqual({
    argv: [expect.stringMatching(/System32\\cmd.exe$/), "/C", line],
    isVerbatim: true,
  });
});

test.each([
  ["node", "C:\\bin\\node.exe"],
  ["node.exe", "C:\\bin\\node.exe"],
  ["python3.11", "C:\\bin\\python3.11.exe"],
  [".\\local", ".\\local.exe"],
])("starts %s as %s", (program, file) => {
  expect(wrap(program, "a b")).toEqual({ argv: [file, "a b"] });
});

test.each(["unknown", "local", "local.exe"])("refuses %s, which is not in PATH", (program) => {
  expect(() => wrap(program)).toThrow(expect.objectContaining({ code: "ENOENT" }));
});

test.each(["%CmdCmdLine:~-1%&calc", "a\nb", "a\rb"])("refuses %j for a batch file", (argument) => {
  expect(() => wrap("npm", argument)).toThrow("a batch file's arguments cannot contain");
  expect(wrap("node", argument).argv[1]).toBe(argument);
});

test("refuses a missing batch file", () => {
  expect(() => wrap("D:\\b.bat")).toThrow(expect.objectContaining({ code: "ENOENT" }));
});
