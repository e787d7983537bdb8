/** A stand-in for the certificate store of Windows or macOS. */
import { text } from "node:stream/consumers";
import { PassThrough } from "node:stream";
import { onTestFinished, vi, type Mock } from "vitest";

interface ToolResult {
  readonly stdout?: string;
  readonly stderr?: string;
  /** The fields of the error of `execFile`. */
  readonly error?: object;
}

type Tool = (args: string[], input: string) => ToolResult | Promise<ToolResult>;
type Options = { readonly signal?: AbortSignal };
type Done = (error: object | null, stdout: string, stderr: string) => void;

/**
 * Simulates a system until the test ends.
 *
 * @param verifier plays the system's tool
 * @param authorities the content of the store, as PEM
 */
export function useStore(
  os: NodeJS.Platform,
  verifier: Tool,
  authorities: readonly string[] = [],
): Mock<Tool> {
  const tool = vi.fn(verifier);
  function execFile(_program: string, args: string[], { signal }: Options, done: Done): object {
    signal?.addEventListener("abort", () => done({ code: "ABORT_ERR" }, "", ""));
    const stdin = Object.assign(new PassThrough(), { unref() {} });
    void text(stdin)
      .then((input) => tool(args, input))
      .then(({ error = null, stdout = "", stderr = "" }) => done(error, stdout, stderr));
    return { stdin, unref() {} };
  }
  const load = process.getBuiltinModule.bind(process);
  const tls = { ...load("node:tls"), getCACertificates: () => authorities };
  const modules: Record<string, object> = { "node:tls": tls, "node:child_process": { execFile } };
  vi.spyOn(process, "getBuiltinModule").mockImplementation((id) => modules[id] ?? load(id));
  vi.spyOn(process, "platform", "get").mockReturnValue(os);
  vi.stubEnv("SSL_CERT_FILE", "").stubEnv("SSL_CERT_DIR", "");
  onTestFinished(() => void vi.restoreAllMocks().unstubAllEnvs());
  return tool;
}
