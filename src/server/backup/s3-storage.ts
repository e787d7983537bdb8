/**
 * Stores backups in a bucket of Amazon S3, or of a service with the same API (AWS documentation:
 * "Amazon S3 API Reference"). The bucket is in the path of the URL, which all of them support.
 */
import { createHash } from "node:crypto";
import type { BackupLocation } from "../../config/index.ts";
import {
  awsEndpoint,
  elementsAt,
  findAwsCredentials,
  findAwsRegion,
  parseXml,
  readPages,
  requestBytes,
  signAwsRequest,
  xmlText,
  type Cloud,
} from "../../http-client/cloud/index.ts";
import { refused } from "../../errors/index.ts";
import { ByteSource } from "../snapshot/index.ts";
import { parseBackupName } from "./backup-name.ts";
import type { BackupStorage } from "./backup-storage.ts";

/**
 * The size of the parts in which backups are written and read. S3 accepts no smaller parts, and at
 * most 10,000 for each object.
 */
const PART_BYTES = 5 * 1024 * 1024;
const LIMITS = { timeoutMs: 60_000, bodyMaxBytes: PART_BYTES };
/**
 * The limits of the requests that upload a backup. The timeout is long, because the service can
 * take minutes to join the parts.
 */
const UPLOAD_LIMITS = { timeoutMs: 10 * 60_000, bodyMaxBytes: 65_536 };
/** The region for services other than Amazon's. They ignore it, but it is part of the signature. */
const DEFAULT_REGION = "us-east-1";
const NO_ARGUMENTS: ReadonlyMap<string, string> = new Map();
const EMPTY = new Uint8Array(0);

interface S3Request {
  readonly method?: "GET" | "PUT" | "POST" | "DELETE";
  /** Name of the object; "" for the bucket itself. */
  readonly key?: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
  readonly signal?: AbortSignal;
}

interface StoredObject {
  readonly key: string;
  readonly sizeBytes: number;
}

type S3Location = Extract<BackupLocation, { kind: "s3" }>;

/** Sends signed requests to one bucket. */
interface Bucket {
  readonly send: (request: S3Request) => ReturnType<typeof requestBytes>;
  /**
   * Returns the root element of the response. S3 can report an error with the status 200, as
   * another element.
   */
  readonly sendForXml: (request: S3Request, root: string) => Promise<XmlElement>;
}

type XmlElement = ReturnType<typeof elementsAt>[number];

/** Returns the storage for the backups under a prefix of a bucket. */
export async function s3Storage(cloud: Cloud, location: S3Location): Promise<BackupStorage> {
  const { prefix } = location;
  const bucket = await openBucket(cloud, location);

  return {
    list: async () =>
      (await listObjects(bucket, prefix)).flatMap(
        ({ key }) => parseBackupName(key.slice(prefix.length)) ?? [],
      ),
    async write({ text }, archive) {
      const key = prefix + text;
      const source = new ByteSource(archive);
      try {
        const body = await source.readUpTo(PART_BYTES);
        if (body.length < PART_BYTES) await bucket.send({ method: "PUT", key, body });
        else await uploadParts(bucket, key, body, source);
      } finally {
        await source.close();
      }
    },
    async *read({ text }) {
      const key = prefix + text;
      const object = (await listObjects(bucket, key)).find((one) => one.key === key);
      if (object === undefined) throw refused(`${key} is not in the bucket`);
      for (let at = 0; at < object.sizeBytes; at += PART_BYTES) {
        const end = Math.min(at + PART_BYTES, object.sizeBytes);
        const { body } = await bucket.send({ key, headers: { range: `bytes=${at}-${end - 1}` } });
        if (body.length !== end - at) throw new Error(`${key}: received an incomplete part`);
        yield body;
      }
    },
    isSeparateFrom: async () => true,
    async remove({ text }) {
      await bucket.send({ method: "DELETE", key: prefix + text });
    },
  };
}

async function openBucket(cloud: Cloud, { bucket, ...location }: S3Location): Promise<Bucket> {
  const { clock } = cloud.platform;
  const region =
    location.region ||
    (location.endpoint === "" ? await findAwsRegion(cloud, NO_ARGUMENTS) : DEFAULT_REGION);
  const endpoint = location.endpoint || awsEndpoint(cloud, "s3", region);

  const send = async ({
    method = "GET",
    key = "",
    query = {},
    headers = {},
    body = EMPTY,
    signal = cloud.signal,
  }: S3Request): ReturnType<typeof requestBytes> => {
    const caller = { ...cloud, signal };
    const credentials = await findAwsCredentials(caller, NO_ARGUMENTS, region);
    const search = new URLSearchParams(query).toString();
    const path = key === "" ? bucket : `${bucket}/${key}`;
    const url = `${endpoint}/${path}${search === "" ? "" : `?${search}`}`;
    // Sign the digest of the body too, so that the service refuses a body that was damaged on its
    // way.
    const sha256 = createHash("sha256").update(body).digest("hex");
    const signed = await signAwsRequest(
      clock,
      { method, url, headers: { accept: "*/*", ...headers, "x-amz-content-sha256": sha256 } },
      { region, service: "s3", credentials },
    );
    const limits = method === "PUT" || method === "POST" ? UPLOAD_LIMITS : LIMITS;
    return requestBytes(caller, { method, url, headers: signed, body }, limits);
  };

  const sendForXml = async (request: S3Request, root: string) => {
    const document = parseXml(new TextDecoder().decode((await send(request)).body));
    const [result] = elementsAt(document, root);
    if (result !== undefined) return result;
    const [error] = elementsAt(document, "Error");
    throw new Error(`${endpoint}: ${error ? xmlText(error, "Code") : "not an S3 response"}`);
  };

  return { send, sendForXml };
}

/** Makes a multipart upload. The object appears only with its last request. */
async function uploadParts(
  { send, sendForXml }: Bucket,
  key: string,
  first: Uint8Array,
  rest: ByteSource,
): Promise<void> {
  const creation = { method: "POST", key, query: { uploads: "" } } as const;
  const created = await sendForXml(creation, "InitiateMultipartUploadResult");
  const query = { uploadId: xmlText(created, "UploadId") };
  try {
    const parts: string[] = [];
    for (let body = first; body.length > 0; body = await rest.readUpTo(PART_BYTES)) {
      const partNumber = String(parts.length + 1);
      const sent = await send({ method: "PUT", key, query: { partNumber, ...query }, body });
      const tag = sent.headers.etag ?? "";
      parts.push(`<Part><PartNumber>${partNumber}</PartNumber><ETag>${tag}</ETag></Part>`);
    }
    const body = Buffer.from(
      `<CompleteMultipartUpload>${parts.join("")}</CompleteMultipartUpload>`,
    );
    const headers = { "content-type": "application/xml" };
    await sendForXml(
      { method: "POST", key, query, headers, body },
      "CompleteMultipartUploadResult",
    );
  } catch (error) {
    // Abort the upload, because the bucket would otherwise keep its parts without listing them. The
    // request has a signal of its own, so that it is also sent after this server has lost the
    // leadership. Its failure is ignored in favor of the original error.
    const { signal } = new AbortController();
    await send({ method: "DELETE", key, query, signal }).catch(() => undefined);
    throw error;
  }
}

/** Lists the objects whose keys begin with `start`. */
function listObjects({ sendForXml }: Bucket, start: string): Promise<readonly StoredObject[]> {
  return readPages(async (token) => {
    const page = token === "" ? {} : { "continuation-token": token };
    const query = { ...page, "list-type": "2", prefix: start };
    const result = await sendForXml({ query }, "ListBucketResult");
    const items = elementsAt(result, "Contents").map((object) => ({
      key: xmlText(object, "Key"),
      sizeBytes: Number(xmlText(object, "Size")),
    }));
    return { items, next: xmlText(result, "NextContinuationToken") };
  });
}
