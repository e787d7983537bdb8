/** Creates backups of any size for tests, and a bucket to store them in. */
import { createHash } from "node:crypto";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { simPlatform, type SimPlatform } from "../../platform/sim/index.ts";
import { writeArchive } from "../snapshot/index.ts";
import { ChunkCollector, encodeSnapshot, Store } from "../state/index.ts";

const VALUE_BYTES = 100_000;

interface ArchiveOptions {
  /** The number of keys `data/N`, whose values cannot be compressed. */
  readonly keyCount?: number;
  /** Bytes after the last record, which the checksums cover. */
  readonly tail?: readonly number[];
}

export async function* archiveOf(
  index: number,
  { keyCount = 0, tail = [] }: ArchiveOptions = {},
): AsyncGenerator<Uint8Array, void> {
  const tables = new Store().snapshot();
  // The window of gzip is shorter than a value, so all keys can have the same one.
  const Value = simPlatform({ seed: 1 }).random.bytes(VALUE_BYTES);
  const entry = { LockIndex: 0, Flags: 0n, Value, Session: "", CreateIndex: 1, ModifyIndex: 1 };
  for (let at = 0; at < keyCount; at += 1) tables.kv.put({ ...entry, Key: `data/${at}` });
  const content = { tables, lastIndex: index, chunks: new ChunkCollector().state };
  const state = [...encodeSnapshot(content), Uint8Array.from(tail)];
  const Size = state.reduce((sum, { length }) => sum + length, 0);
  const meta = { Version: 1, ID: "x", Index: index, Term: 2, Peers: "", ConfigurationIndex: 1 };
  yield* writeArchive({ meta: { ...meta, Configuration: { Servers: [] }, Size }, state, nowMs: 0 });
}

export const BUCKET = "s3://bucket/prod?endpoint=http://127.0.51.9:9000";

/**
 * Answers in place of the bucket.
 *
 * @param stored the object that the request names
 * @param apply executes the request, and discards the response
 */
export type Fault = (
  response: ServerResponse,
  stored: Buffer | undefined,
  apply: () => void,
) => void;

const errorXml = (code: string): string => `<Error><Code>${code}</Code></Error>`;
export const s3Error =
  (status: number, code: string): Fault =>
  (response) =>
    response.writeHead(status).end(errorXml(code));

type Reply = readonly [status: number, body?: string | Buffer | undefined, etag?: string];

/** Stores objects as S3 does. Refuses unsigned requests, and bodies with another digest. */
class StandInBucket {
  readonly objects = new Map<string, Buffer>();
  /** The parts of the current multipart upload, by their ETag. */
  readonly parts = new Map<string, Buffer>();
  readonly requests: IncomingMessage[] = [];
  failsToJoin = false;
  /** Whether the bucket has a retention period of Object Lock, which requires a checksum. */
  isLocked = false;
  /** Whether the name of the bucket must be in the host name, and not in the path. */
  isInHost = false;
  faultFor: (request: IncomingMessage) => Fault | undefined = () => undefined;

  respond(request: IncomingMessage, body: Buffer, response: ServerResponse): void {
    this.requests.push(request);
    const { pathname, searchParams } = new URL(request.url ?? "", "http://s3");
    const path = this.isInHost ? `/bucket${pathname}`.replace(/\/$/, "") : pathname;
    const apply = (): Reply => this.#apply(request, path, searchParams, body);
    const fault = this.faultFor(request);
    if (fault !== undefined) return fault(response, this.objects.get(path), apply);
    const [status, content, etag] = apply();
    response.writeHead(status, etag === undefined ? {} : { etag }).end(content);
  }

  #apply(request: IncomingMessage, path: string, query: URLSearchParams, body: Buffer): Reply {
    const { method, headers } = request;
    const sha256 = createHash("sha256").update(body).digest("hex");
    const isSigned = /^AWS4-HMAC-SHA256 Credential=key\/.*\/s3\//.test(headers.authorization ?? "");
    if (!isSigned || headers["x-amz-content-sha256"] !== sha256) {
      return [403, errorXml("SignatureDoesNotMatch")];
    }
    if (this.isInHost && !headers.host?.startsWith("bucket.")) {
      return [403, errorXml("SecondLevelDomainForbidden")];
    }
    if (path === "/") return [200, "<ListAllMyBucketsResult/>"];
    const md5 = headers["content-md5"];
    if (md5 !== undefined && md5 !== createHash("md5").update(body).digest("base64")) {
      return [400, errorXml("InvalidDigest")];
    }
    if (this.isLocked && method === "PUT" && md5 === undefined) {
      return [400, errorXml("InvalidRequest")];
    }

    if (query.has("uploads")) {
      const root = "InitiateMultipartUploadResult";
      return [200, `<${root}><UploadId>a+b</UploadId></${root}>`];
    }
    if (query.get("uploadId") === "a+b") {
      if (method !== "PUT") return this.#endUpload(method, path, body);
      this.parts.set(`"${sha256}"`, body);
      return [200, "", `"${sha256}"`];
    }
    if (method === "PUT") this.objects.set(path, body);
    if (method === "DELETE") this.objects.delete(path);
    if (method !== "GET") return [200];
    if (path === "/bucket") return this.#list(query);
    const [, from, to] = /^bytes=(\d+)-(\d+)$/.exec(headers.range ?? "") ?? [];
    const part = this.objects.get(path)?.subarray(Number(from), Number(to) + 1);
    return part === undefined ? [404, errorXml("NoSuchKey")] : [206, part];
  }

  #endUpload(method: string | undefined, path: string, body: Buffer): Reply {
    if (this.parts.size === 0) return [404, errorXml("NoSuchUpload")];
    if (method === "POST") {
      if (this.failsToJoin) return [200, errorXml("InternalError")];
      const tags = body.toString().match(/"\w+"/g) ?? [];
      this.objects.set(path, Buffer.concat(tags.flatMap((tag) => this.parts.get(tag) ?? [])));
    }
    this.parts.clear();
    return [200, "<CompleteMultipartUploadResult/>"];
  }

  /** Returns a page with one object. */
  #list(query: URLSearchParams): Reply {
    const prefix = `/bucket/${query.get("prefix")}`;
    const found = [...this.objects].filter(([key]) => key.startsWith(prefix));
    const at = Number(query.get("continuation-token") ?? "0");
    const contents = found.slice(at, at + 1).map(([key, { length }]) => {
      return `<Contents><Key>${key.slice("/bucket/".length)}</Key><Size>${length}</Size></Contents>`;
    });
    const next =
      at + 1 < found.length ? `<NextContinuationToken>${at + 1}</NextContinuationToken>` : "";
    const page = `<ListBucketResult>${contents.join("")}${next}</ListBucketResult>`;
    return [200, `<?xml version="1.0"?>${page}`];
  }
}

/** Starts the server of `BUCKET`, and puts its credentials into the environment. */
export async function standInForS3({ host, network }: SimPlatform): Promise<StandInBucket> {
  host.setEnv("AWS_ACCESS_KEY_ID", "key");
  host.setEnv("AWS_SECRET_ACCESS_KEY", "secret");
  const bucket = new StandInBucket();
  const server = createServer((request, response) => {
    const chunks: Buffer[] = [];
    request.on("data", (chunk: Buffer) => chunks.push(chunk));
    request.on("end", () => bucket.respond(request, Buffer.concat(chunks), response));
  });
  await network.listen({ host: "127.0.51.9", port: 9000 }, (stream) => {
    server.emit("connection", stream);
  });
  return bucket;
}
