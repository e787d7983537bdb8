/**
 * Stores backups in a bucket of Amazon S3, or of a service with the same API (AWS documentation: "Amazon S3 API Reference").
 * The bucket is in the path of the URL, which all of them support.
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
} from "../../discover/index.ts";
import { paced, type Platform } from "../../platform/index.ts";
import { slicesOf } from "./archive-bytes.ts";
import { parseBackupName } from "./backup-name.ts";
import type { BackupStorage } from "./backup-storage.ts";

/** Backups are read in parts, so that each request is short. */
const PART_BYTES = 8 * 1024 * 1024;
const LIMITS = { timeoutMs: 60_000, bodyMaxBytes: PART_BYTES };
/** For a whole backup. */
const UPLOAD_LIMITS = { timeoutMs: 30 * 60_000, bodyMaxBytes: 65_536 };
/** Services other than Amazon's ignore the region, but it is part of the signature. */
const DEFAULT_REGION = "us-east-1";
const NO_ARGUMENTS: ReadonlyMap<string, string> = new Map();
const EMPTY = new Uint8Array(0);

interface S3Request {
  readonly method?: "GET" | "PUT" | "DELETE";
  /** Name of the object; "" for the bucket itself. */
  readonly key?: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
}

interface StoredObject {
  readonly key: string;
  readonly sizeBytes: number;
}

export async function s3Storage(
  cloud: Cloud & { readonly platform: Pick<Platform, "scheduler"> },
  { bucket, prefix, ...location }: Extract<BackupLocation, { kind: "s3" }>,
): Promise<BackupStorage> {
  const { clock, scheduler } = cloud.platform;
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
  }: S3Request): Promise<Uint8Array> => {
    const credentials = await findAwsCredentials(cloud, NO_ARGUMENTS, region);
    const search = new URLSearchParams(query).toString();
    const path = key === "" ? bucket : `${bucket}/${key}`;
    const url = `${endpoint}/${path}${search === "" ? "" : `?${search}`}`;
    const hash = createHash("sha256");
    for await (const slice of paced(slicesOf(body), scheduler, "backups")) hash.update(slice);
    // The service refuses a body with another digest.
    const sha256 = hash.digest("hex");
    const signed = await signAwsRequest(
      clock,
      { method, url, headers: { accept: "*/*", ...headers, "x-amz-content-sha256": sha256 } },
      { region, service: "s3", credentials },
    );
    const limits = method === "PUT" ? UPLOAD_LIMITS : LIMITS;
    return (await requestBytes(cloud, { method, url, headers: signed, body }, limits)).body;
  };

  const listObjects = (start: string): Promise<readonly StoredObject[]> =>
    readPages(async (token) => {
      const page = token === "" ? {} : { "continuation-token": token };
      const body = await send({ query: { ...page, "list-type": "2", prefix: start } });
      const [result] = elementsAt(parseXml(new TextDecoder().decode(body)), "ListBucketResult");
      if (result === undefined) throw new Error(`${endpoint}: not a response of S3`);
      const items = elementsAt(result, "Contents").map((object) => ({
        key: xmlText(object, "Key"),
        sizeBytes: Number(xmlText(object, "Size")),
      }));
      return { items, next: xmlText(result, "NextContinuationToken") };
    });

  return {
    list: async () =>
      (await listObjects(prefix)).flatMap(
        ({ key }) => parseBackupName(key.slice(prefix.length)) ?? [],
      ),
    async write({ text }, body) {
      await send({ method: "PUT", key: prefix + text, body });
    },
    async read({ text }) {
      const key = prefix + text;
      const object = (await listObjects(key)).find((one) => one.key === key);
      if (object === undefined) return undefined;
      const bytes = new Uint8Array(object.sizeBytes);
      for (let at = 0; at < bytes.length; at += PART_BYTES) {
        const end = Math.min(at + PART_BYTES, bytes.length);
        const part = await send({ key, headers: { range: `bytes=${at}-${end - 1}` } });
        if (part.length !== end - at) throw new Error(`${key}: received an incomplete part`);
        bytes.set(part, at);
      }
      return bytes;
    },
    async remove({ text }) {
      await send({ method: "DELETE", key: prefix + text });
    },
  };
}
