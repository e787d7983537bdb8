import { expect, test } from "vitest";
import { wrapBatchFile } from "./windows-processes.ts";

const FILES = ["C:\\My Tools\\npm.cmd", "C:\\My Tools\\node.cmd", "C:\\bin\\node.exe", "D:\\a.BAT"];
const wrap = (...argv: [string, ...string[]]) =>
  wrapBatchFile({ argv }, 'C:\\bin;"C:\\My Tools"', (path) => FILES.includes(path));

test.each([
  ["npm", "start", '""C:\\My Tools\\npm.cmd" start"'],
  ["D:/a.BAT", 'x" & y', '"D:\\a.BAT "x"" & y""'],
])("runs the batch file %s with cmd", (program, argument, line) => {
  expect(wrap(program, argument)).toEqual({
    argv: [expect.stringMatching(/System32\\cmd.exe$/), "/C", line],
    isVerbatim: true,
  });
});

test.each(["node", "node.exe", "unknown"])("leaves %s to Node", (program) => {
  expect(wrap(program, "a b")).toEqual({ argv: [program, "a b"] });
});

test("refuses a missing batch file", () => {
  expect(() => wrap("D:\\b.bat")).toThrow(expect.objectContaining({ code: "ENOENT" }));
});
