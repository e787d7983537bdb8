/** The client's ACL token, which follows CONSUL_HTTP_TOKEN_FILE through a token rotation. */
import { readFile, type FileSystem } from "./read-file.ts";
import { nodeModule, type Runtime } from "./runtime.ts";

/**
 * Returns the current secret, or "" for none.
 *
 * @param maxAgeMs how long ago the file may have been read. Default: one second.
 */
export type TokenSource = (maxAgeMs?: number) => string;

const MAX_AGE_MS = 1000;

/**
 * Returns the source of the given token, or else of CONSUL_HTTP_TOKEN_FILE or CONSUL_HTTP_TOKEN.
 * While the file is empty or unreadable, as it can be during a copy, the last secret stays in use.
 *
 * @throws if the file cannot be read now
 */
export function createTokenSource(runtime: Runtime, given: string | undefined): TokenSource {
  const path = runtime.env("CONSUL_HTTP_TOKEN_FILE");
  const fs = nodeModule("node:fs") as FileSystem | undefined;
  let secret = given ?? runtime.env("CONSUL_HTTP_TOKEN") ?? "";
  if (given !== undefined || !path || fs === undefined) return () => secret;

  secret = readSecret(fs, path) || secret;
  // A second read of a pipe would block the process.
  if (!fs.statSync(path).isFile()) return () => secret;

  let readAtMs = runtime.nowMs();
  let hasWarned = false;
  return (maxAgeMs = MAX_AGE_MS) => {
    if (runtime.nowMs() - readAtMs < maxAgeMs) return secret;
    readAtMs = runtime.nowMs();

    try {
      secret = readSecret(fs, path) || secret;
      hasWarned = false;
    } catch (error) {
      if (!hasWarned) runtime.warn?.(`keeping the previous token: ${(error as Error).message}`);
      hasWarned = true;
    }
    return secret;
  };
}

function readSecret(fs: FileSystem, path: string): string {
  const text = readFile(fs, path).trim();
  if (!/[^ -~\xa0-\xff]/.test(text)) return text;
  throw new Error(`${path} must contain only the secret, saved as UTF-8`);
}
