/**
 * Stores backups in a bucket of Amazon S3, or of a service with the same API (AWS documentation:
 * "Amazon S3 API Reference").
 */
import {
  CloudError,
  elementsAt,
  readPages,
  xmlText,
  type Cloud,
} from "../../http-client/cloud/index.ts";
import { messageOf, refused } from "../../errors/index.ts";
import { ByteSource } from "../snapshot/index.ts";
import { parseBackupName } from "./backup-name.ts";
import type { BackupStorage } from "./backup-storage.ts";
import { Bucket, PART_BYTES, type S3Location } from "./s3-bucket.ts";

interface StoredObject {
  readonly key: string;
  readonly sizeBytes: number;
}

const ignoreResponse = (): void => {};

/** Commands print any other kind of error as a bug, with its stack. */
function refuse(error: unknown): never {
  throw refused(messageOf(error));
}

/** Returns the storage for the backups under a prefix of a bucket. */
export async function s3Storage(cloud: Cloud, location: S3Location): Promise<BackupStorage> {
  const { prefix } = location;
  const bucket = await Bucket.open(cloud, location).catch(refuse);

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
        if (body.length === PART_BYTES) await uploadParts(bucket, key, body, source);
        else await bucket.send({ method: "PUT", key, body }, ignoreResponse);
      } finally {
        await source.close();
      }
    },
    async *read({ text }) {
      const key = prefix + text;
      const object = await findObject(bucket, key);
      if (object === undefined) throw refused(`${key} is not in the bucket`);
      for (let at = 0; at < object.sizeBytes; at += PART_BYTES) {
        const end = Math.min(at + PART_BYTES, object.sizeBytes);
        yield await bucket
          .send({ key, headers: { range: `bytes=${at}-${end - 1}` } }, ({ body }) => {
            if (body.length === end - at) return body;
            throw new CloudError(`${key}: received an incomplete part`, { isTemporary: true });
          })
          .catch(refuse);
      }
    },
    isSeparateFrom: async () => true,
    async remove({ text }) {
      try {
        await bucket.send({ method: "DELETE", key: prefix + text }, ignoreResponse);
      } catch (error) {
        // Some services refuse the repetition of a request whose reply was lost.
        if (!(error instanceof CloudError && error.code === "NoSuchKey")) throw error;
      }
    },
  };
}

/** Makes a multipart upload. The object appears only with its last request. */
async function uploadParts(
  bucket: Bucket,
  key: string,
  first: Uint8Array,
  rest: ByteSource,
): Promise<void> {
  const creation = { method: "POST", key, query: { uploads: "" } } as const;
  const created = await bucket.sendForXml(creation, "InitiateMultipartUploadResult");
  const query = { uploadId: xmlText(created, "UploadId") };
  try {
    const parts: string[] = [];
    for (let body = first; body.length > 0; body = await rest.readUpTo(PART_BYTES)) {
      const partNumber = String(parts.length + 1);
      const part = { method: "PUT", key, query: { partNumber, ...query }, body } as const;
      const tag = await bucket.send(part, ({ headers }) => headers.etag ?? "");
      parts.push(`<Part><PartNumber>${partNumber}</PartNumber><ETag>${tag}</ETag></Part>`);
    }
    const body = Buffer.from(
      `<CompleteMultipartUpload>${parts.join("")}</CompleteMultipartUpload>`,
    );
    const headers = { "content-type": "application/xml" };
    await bucket.sendForXml(
      { method: "POST", key, query, headers, body },
      "CompleteMultipartUploadResult",
    );
  } catch (error) {
    // If only the reply to the last request was lost, its repetition finds the upload gone.
    const isGone = error instanceof CloudError && error.code === "NoSuchUpload";
    if (isGone && (await findObject(bucket, key)) !== undefined) return;

    // Abort the upload, because the bucket would otherwise keep its parts without listing them. The
    // request has a signal of its own, so that it is also sent after this server has lost the
    // leadership. Its failure is ignored in favor of the original error.
    const { signal } = new AbortController();
    await bucket.send({ method: "DELETE", key, query, signal }, ignoreResponse).catch(() => {});
    throw error;
  }
}

const findObject = async (bucket: Bucket, key: string): Promise<StoredObject | undefined> =>
  (await listObjects(bucket, key)).find((object) => object.key === key);

/** Lists the objects whose keys begin with `prefix`. */
function listObjects(bucket: Bucket, prefix: string): Promise<readonly StoredObject[]> {
  return readPages(async (token) => {
    const result = await bucket.list({ ...(token && { "continuation-token": token }), prefix });
    const items = elementsAt(result, "Contents").map((object) => ({
      key: xmlText(object, "Key"),
      sizeBytes: Number(xmlText(object, "Size")),
    }));
    return { items, next: xmlText(result, "NextContinuationToken") };
  }).catch(refuse);
}
