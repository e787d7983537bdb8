/**
 * Where backups are stored: the values of `backup.path` and `backup.s3`, and of the flag `-from` of
 * `rollcall backup`.
 */
import { refused } from "../errors/index.ts";
import type { RuntimeConfig } from "./runtime-config.ts";

export type BackupLocation =
  | Readonly<{ kind: "directory"; path: string }>
  /**
   * A bucket of S3. `region` and `endpoint` are "" if the environment determines them; `prefix` is
   * "" or ends with a slash.
   */
  | Readonly<{ kind: "s3"; bucket: string; prefix: string; region: string; endpoint: string }>;

const S3_SCHEME = "s3://";
const BUCKET = /^[\w.-]+$/;
/** Matches a folder whose characters need no encoding in a URL. */
const PREFIX = /^[\w./-]*$/;
const PARAMETERS = ["region", "endpoint"];

/**
 * Parses a path, or a URL such as
 * `s3://bucket/folder?region=eu-west-1&endpoint=https://minio.example.com:9000`.
 *
 * @throws {RollcallError} `request/refused`
 */
export function parseBackupLocation(text: string): BackupLocation {
  if (!text.startsWith(S3_SCHEME)) return { kind: "directory", path: text };
  const fail = (problem: string) => refused(`invalid URL "${text}": ${problem}`);
  const [, bucket = "", path = "", query = ""] =
    /^s3:\/\/([^/?]*)\/*([^?]*)(?:\?(.*))?$/s.exec(text) ?? [];
  if (!BUCKET.test(bucket)) throw fail("expected s3://bucket/folder");
  if (!PREFIX.test(path)) throw fail("a folder can contain only letters, digits and . _ - /");
  const parameters = new URLSearchParams(query);
  const unknown = [...parameters.keys()].find((name) => !PARAMETERS.includes(name));
  if (unknown !== undefined) throw fail(`unknown parameter ${unknown}`);
  const endpoint = parameters.get("endpoint") ?? "";
  if (endpoint !== "" && !/^https?:\/\/[^/]+\/?$/.test(endpoint)) {
    throw fail("endpoint must be a URL without a path, such as https://minio.example.com:9000");
  }
  const folder = path.replace(/\/+$/, "");
  return {
    kind: "s3",
    bucket,
    prefix: folder === "" ? "" : `${folder}/`,
    region: parameters.get("region") ?? "",
    endpoint: endpoint === "" ? "" : new URL(endpoint).origin,
  };
}

/**
 * Returns whether a server keeps its backups in its data directory although it has a bucket. Anyone
 * who can read an unencrypted backup has the management token.
 */
export const isBucketUnused = (backup: RuntimeConfig["backup"]): boolean =>
  backup.s3 !== "" &&
  backup.shouldEncrypt &&
  backup.secretKey === "" &&
  backup.publicKeys.length === 0;

export const UNUSED_BUCKET_TEXT =
  'backup.s3 has no encryption key, so backups stay on the server and are not uploaded. Add the keys with "rollcall secure upgrade", or set backup.secret_key, backup.public_keys or backup.encrypt = false';
