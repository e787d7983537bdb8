/** The Windows certificate store and the macOS keychain: their authorities and their verifiers. */
import { promises as fs } from "node:fs";
import type { Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { certificatePem } from "./pem.ts";
import { systemTool } from "./windows-processes.ts";

/** Long enough for Windows to give up downloading a root, which takes 15 seconds. */
const TOOL_TIMEOUT_MS = 60_000;

/** The part of `node:tls` that lists authorities. */
interface AuthorityLists {
  readonly rootCertificates: readonly string[];
  /** Node 20 lacks this function. */
  getCACertificates?(type: "system"): readonly string[];
}

export interface ServerChain {
  /** The server's certificate and its issuers, in DER. */
  readonly certificates: readonly Buffer[];
  /** The name that the certificate must have, or "" for any. */
  readonly host: string;
}

export const hasCertificateStore = (): boolean =>
  process.platform === "win32" || process.platform === "darwin";

/**
 * Returns the authorities that the system may trust, as PEM. Node's built-in list is included,
 * because Windows downloads public roots only on demand, and Node does not read Apple's own roots.
 */
export function storedAuthorities(): readonly string[] {
  const tls: AuthorityLists = process.getBuiltinModule("node:tls");
  return [...(tls.getCACertificates?.("system") ?? []), ...tls.rootCertificates];
}

/**
 * Asks the system's verifier, which alone knows what the user, a policy or the vendor has blocked.
 * Go calls the same functions of the system, and Node can reach them only through a tool.
 *
 * @returns why the system refuses the chain, or "" if it trusts it
 * @throws if the tool fails
 */
export const askSystem = (chain: ServerChain): Promise<string> =>
  process.platform === "win32" ? askWindows(chain) : askMacos(chain);

interface ToolResult {
  readonly exitCode: number;
  readonly stdout: string;
  readonly stderr: string;
}

/**
 * Runs a tool that doesn't keep this process alive, since nobody may be waiting for it anymore.
 *
 * @throws if the tool cannot start, or is killed
 */
function runTool(tool: string, args: readonly string[], input = ""): Promise<ToolResult> {
  const { execFile } = process.getBuiltinModule("node:child_process");
  const options = { signal: AbortSignal.timeout(TOOL_TIMEOUT_MS), windowsHide: true };
  return new Promise((resolve, reject) => {
    const child = execFile(tool, args, options, (error, stdout, stderr) => {
      const exitCode = error === null ? 0 : error.code;
      const cause = options.signal.aborted ? "timed out" : (error?.signal ?? exitCode);
      if (typeof exitCode === "number") resolve({ exitCode, stdout, stderr });
      else reject(new Error(`${tool}: ${cause}`));
    });
    child.unref();
    for (const pipe of [child.stdin, child.stdout, child.stderr]) (pipe as Socket | null)?.unref();
    // A tool that exits before it has read its input is reported above.
    child.stdin?.on("error", () => {}).end(input);
  });
}

/**
 * Reads one chain from each line, and prints a verdict for each. Certificates are lists of decimal
 * bytes, because virus scanners stop commands that decode Base64. Like Go, it ignores revocation
 * lists. The script has no double quotes and no line breaks, which a command line would change.
 */
const WINDOWS_SCRIPT = `
  $ErrorActionPreference = 'Stop';
  $type = [Security.Cryptography.X509Certificates.X509Certificate2];
  foreach ($line in $input) {
    $chain = [Security.Cryptography.X509Certificates.X509Chain]::new();
    $chain.ChainPolicy.RevocationMode = 'NoCheck';
    $null = $chain.ChainPolicy.ApplicationPolicy.Add([Security.Cryptography.Oid]::new('1.3.6.1.5.5.7.3.1'));
    try {
      $all = @(foreach ($bytes in $line.Split(' ')) { $type::new([byte[]]$bytes.Split(',')) });
      foreach ($one in $all) { $null = $chain.ChainPolicy.ExtraStore.Add($one) };
      if ($chain.Build($all[0]) -and $chain.ChainStatus.Length -eq 0) { 'trusted' }
      else { 'refused ' + ($chain.ChainStatus.Status -join ', ') }
    } catch { 'refused ' + $_.Exception.GetBaseException().GetType().Name }
  }`.replaceAll(/\n\s*/g, " ");

/** The chains that wait for the next run of PowerShell. */
const waiting: ServerChain[] = [];
let lastRun: Promise<readonly string[]> = Promise.resolve([]);

/** PowerShell takes half a second to start, so one runs at a time, for all chains that wait. */
async function askWindows(chain: ServerChain): Promise<string> {
  const index = waiting.push(chain) - 1;
  const start = (): Promise<string[]> => runPowerShell(waiting.splice(0));
  if (index === 0) lastRun = lastRun.then(start, start);
  return (await lastRun)[index] ?? "no answer";
}

async function runPowerShell(chains: readonly ServerChain[]): Promise<string[]> {
  const tool = systemTool("WindowsPowerShell\\v1.0\\powershell.exe");
  const lines = chains.map(({ certificates }) => certificates.map((der) => der.join()).join(" "));
  const args = ["-NoProfile", "-NonInteractive", "-Command", WINDOWS_SCRIPT];
  const { exitCode, stdout, stderr } = await runTool(tool, args, `${lines.join("\n")}\n`);

  const verdicts = [...stdout.matchAll(/\b(?:trusted|refused (.*))$/gm)];
  if (exitCode !== 0 || verdicts.length !== chains.length) {
    throw new Error(`${tool}: ${firstLine(stderr) || "no answer"}`);
  }
  return verdicts.map(([verdict, reason]) => (verdict === "trusted" ? "" : reason || "refused"));
}

/** The tool reads only files, with one certificate each. */
async function askMacos({ certificates, host }: ServerChain): Promise<string> {
  const tool = "/usr/bin/security";
  const directory = await fs.mkdtemp(join(tmpdir(), "rollcall-trust-"));
  try {
    // Unlike `-n`, `-s` also takes a name that starts with a hyphen.
    const args = ["verify-cert", "-p", "ssl", ...(host === "" ? [] : ["-s", host])];
    for (const [at, der] of certificates.entries()) {
      const file = join(directory, `${at}.pem`);
      await fs.writeFile(file, `${certificatePem(der)}\n`);
      args.push("-c", file);
    }
    const { exitCode, stderr } = await runTool(tool, args);
    if (exitCode === 0) return "";
    const [, refusal] = /^(?:SecTrustEvaluate result|Cert Verify Result): (.+)/m.exec(stderr) ?? [];
    if (refusal === undefined) throw new Error(`${tool}: ${firstLine(stderr) || "no answer"}`);
    return refusal;
  } finally {
    await fs.rm(directory, { recursive: true, force: true });
  }
}

const firstLine = (text: string): string => /\S.*/.exec(text)?.[0] ?? "";
