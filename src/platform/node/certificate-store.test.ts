import { X509Certificate } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { setTimeout } from "node:timers/promises";
import { describe, expect, test, vi } from "vitest";
import { pem } from "../../tls/testkit.ts";
import { askSystem, type ServerChain } from "./certificate-store.ts";
import { useStore } from "./certificate-store.testkit.ts";

const der = (name: string): Buffer => new X509Certificate(pem(`${name}.pem`)).raw;
const SHORT = { host: "", certificates: [der("server")] };
const LONG = { host: "web.test", certificates: [der("no-subject"), der("intermediate-ca")] };

const askAll = (chains: readonly ServerChain[]): Promise<string[]> =>
  Promise.all(chains.map(askSystem));

describe("on Windows", () => {
  test("one process verifies all chains", async () => {
    const tool = useStore("win32", () => ({ stdout: "refused ExplicitDistrust\r\ntrusted\r\n" }));
    expect(await askAll([LONG, SHORT])).toEqual(["ExplicitDistrust", ""]);

    expect(tool).toHaveBeenCalledOnce();
    const [args = [], input = ""] = tool.mock.lastCall ?? [];
    const chains = input.trimEnd().split("\n");
    const decode = (bytes: string): Buffer => Buffer.from(bytes.split(",").map(Number));
    expect(chains.map((line) => line.split(" ").map(decode))).toEqual([
      LONG.certificates,
      SHORT.certificates,
    ]);
    expect(args.join()).not.toMatch(/["\n]/);
  });

  test("chains that arrive while PowerShell runs share its next run, even if it fails", async () => {
    const tool = useStore("win32", () => ({ stdout: "trusted\r\nrefused Revoked\r\n" }));
    let later: Promise<string[]> | undefined;
    tool.mockImplementationOnce(async () => {
      later = askAll([SHORT, LONG]);
      await setTimeout(10);
      return { error: { code: `EMFILE after ${tool.mock.calls.length} run` } };
    });
    await expect(askSystem(SHORT)).rejects.toThrow("EMFILE after 1 run");
    expect(await later).toEqual(["", "Revoked"]);
  });

  test.each(["refused \r\n", "refused not trusted\r\n"])("%j is a refusal", async (stdout) => {
    useStore("win32", () => ({ stdout }));
    expect(await askAll([SHORT])).toEqual([expect.stringMatching(/\w/)]);
  });

  test.each([
    [{ stdout: "" }, "no answer"],
    [{ stdout: "trusted\r\n" }, "no answer"],
    [{ stdout: "trusted\r\ntrusted\r\n", error: { code: 1 } }, "no answer"],
    [{ stderr: "\r\nCannot create type.\r\nAt line:1", error: { code: 1 } }, "Cannot create type."],
  ])("%j is no verdict on two chains", async (result, message) => {
    useStore("win32", () => result);
    await expect(askAll([LONG, SHORT])).rejects.toThrow(`powershell.exe: ${message}`);
  });
});

describe("on macOS", () => {
  const filesIn = (args: readonly string[]): string[] =>
    args.filter((_, at) => args[at - 1] === "-c");

  test("the tool gets the name and the chain, in files that are then deleted", async () => {
    let given: Buffer[] = [];
    const tool = useStore("darwin", (args) => {
      given = filesIn(args).map((file) => new X509Certificate(readFileSync(file)).raw);
      return {};
    });
    expect(await askAll([LONG])).toEqual([""]);

    const [args = []] = tool.mock.lastCall ?? [];
    expect(args.slice(0, 5)).toEqual(["verify-cert", "-p", "ssl", "-s", "web.test"]);
    expect(given).toEqual(LONG.certificates);
    expect(filesIn(args).filter((file) => existsSync(file))).toEqual([]);
  });

  test.each([
    ["SecTrustEvaluate result: kSecTrustResultDeny\n", "kSecTrustResultDeny"],
    ["Cert Verify Result: CSSMERR_TP_CERT_REVOKED\n", "CSSMERR_TP_CERT_REVOKED"],
  ])("%j refuses only its own chain", async (stderr, refusal) => {
    useStore("darwin", (args) => (args.includes("-s") ? { stderr, error: { code: 1 } } : {}));
    expect(await askAll([LONG, SHORT])).toEqual([refusal, ""]);
  });

  test("another error is no verdict", async () => {
    useStore("darwin", () => ({ stderr: "SecTrustEvaluate: -26276\n", error: { code: 1 } }));
    await expect(askAll([SHORT])).rejects.toThrow("security: SecTrustEvaluate: -26276");
  });
});

describe.each(["win32", "darwin"] as const)("on %s", (os) => {
  test.each([
    [{ code: "ENOENT" }, "ENOENT"],
    [{ code: null, signal: "SIGKILL" }, "SIGKILL"],
  ])("a tool that ends with %j gives no verdict", async (error, message) => {
    useStore(os, () => ({ stdout: "trusted\r\n", error }));
    await expect(askAll([SHORT])).rejects.toThrow(message);
  });

  test("a tool that hangs gives no verdict", async () => {
    const timer = new AbortController();
    useStore(os, () => {
      timer.abort();
      return new Promise(() => {});
    });
    const timeout = vi.spyOn(AbortSignal, "timeout").mockReturnValue(timer.signal);
    await expect(askAll([SHORT])).rejects.toThrow("timed out");
    expect(timeout).toHaveBeenCalledWith(60_000);
  });
});
