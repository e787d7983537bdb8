/** Sends signed requests to one bucket, and repeats them after temporary failures. */
import { createHash } from "node:crypto";
import type { BackupLocation } from "../../config/index.ts";
import {
  AwsCredentialCache,
  awsEndpoint,
  CloudError,
  configuredEndpoint,
  elementsAt,
  findOwnAwsRegion,
  isAwsSettingOn,
  openAws,
  parseXml,
  profileIn,
  regionOfEnvironment,
  requestOnce,
  responseError,
  signAwsRequest,
  withRetries,
  xmlText,
  type Aws,
  type BytesResponse,
  type Cloud,
  type XmlElement,
} from "../../http-client/cloud/index.ts";
import { messageOf } from "../../errors/index.ts";

/**
 * The size of the parts in which backups are written and read. S3 accepts no smaller parts, and at
 * most 10,000 for each object.
 */
export const PART_BYTES = 5 * 1024 * 1024;
const LIMITS = { timeoutMs: 60_000, bodyMaxBytes: PART_BYTES };
/**
 * The limits of the requests that upload a backup. The timeout is long, because the service can
 * take minutes to join the parts.
 */
const UPLOAD_LIMITS = { timeoutMs: 10 * 60_000, bodyMaxBytes: 65_536 };
/** The region for an `endpoint` if none is set. Most services other than Amazon's accept it. */
const DEFAULT_REGION = "us-east-1";
const EMPTY = new Uint8Array(0);

export type S3Location = Extract<BackupLocation, { kind: "s3" }>;

interface S3Request {
  readonly method?: "GET" | "PUT" | "POST" | "DELETE";
  /** Name of the object; "" for the bucket itself. */
  readonly key?: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
  readonly signal?: AbortSignal;
}

export class Bucket {
  readonly #aws: Aws;
  readonly #region: string;
  readonly #credentials: AwsCredentialCache;
  /** The URL of the bucket, without a final slash. */
  #url = "";

  private constructor(aws: Aws, region: string) {
    this.#aws = aws;
    this.#region = region;
    this.#credentials = new AwsCredentialCache(region);
  }

  static async open(cloud: Cloud, location: S3Location): Promise<Bucket> {
    const aws = await openAws(cloud);
    const region =
      location.region ||
      regionOfEnvironment(aws) ||
      profileIn(aws).get("region") ||
      (location.endpoint === "" ? await findOwnAwsRegion(aws) : DEFAULT_REGION);
    const bucket = new Bucket(aws, region);
    await bucket.#locate(location);
    return bucket;
  }

  /** Decides whether the name of the bucket is in the path or in the host name. */
  async #locate({ bucket, prefix, endpoint: given }: S3Location): Promise<void> {
    const aws = this.#aws;
    const endpoint = given || awsEndpoint(aws, "s3", this.#region);
    const isCustom = Boolean(given || configuredEndpoint(aws, "s3"));
    if (!isCustom || !endpoint.includes(`://${bucket}.`)) {
      // Amazon's endpoints for FIPS accept a bucket only in the host name.
      const isInHost =
        profileIn(aws).get("s3.addressing_style") === "virtual" ||
        (!isCustom && isAwsSettingOn(aws, "use_fips_endpoint"));
      // A name in front of an IP address is no valid host.
      const hosted = endpoint.replace("://", `://${bucket}.`);
      this.#url = isInHost && URL.canParse(hosted) ? hosted : `${endpoint}/${bucket}`;
      return;
    }

    // The host `backups.example.com` can be the bucket `backups`, or a server that has this bucket
    // among others. An upload with the wrong form could reach another bucket, so a listing decides.
    const problems = new Set<string>();
    for (this.#url of [endpoint, `${endpoint}/${bucket}`]) {
      try {
        return void (await this.list({ prefix, "max-keys": "1" }));
      } catch (error) {
        problems.add(messageOf(error));
      }
    }
    throw new Error([...problems].join("; "));
  }

  /** Returns one page of the bucket's objects. */
  list(query: Readonly<Record<string, string>>): Promise<XmlElement> {
    return this.sendForXml({ query: { ...query, "list-type": "2" } }, "ListBucketResult");
  }

  /** Returns the root element of the response. */
  sendForXml(request: S3Request, root: string): Promise<XmlElement> {
    return this.send(request, ({ statusCode, body }) => {
      const text = new TextDecoder().decode(body);
      const document = parseXml(text);
      const [result] = elementsAt(document, root);
      if (result !== undefined) return result;
      // S3 can report an error with the status 200.
      const problem = xmlText(document, "Error/Code") || "not an S3 response";
      throw responseError(`${this.#url}: ${problem}`, statusCode, text);
    });
  }

  /** @param read converts the response. A temporary `CloudError` from it repeats the request. */
  send<T>(request: S3Request, read: (response: BytesResponse) => T): Promise<T> {
    const { method = "GET", key = "", query = {}, body = EMPTY } = request;
    const aws = { ...this.#aws, signal: request.signal ?? this.#aws.signal };
    const search = new URLSearchParams(query).toString();
    const url = `${this.#url}${key && `/${key}`}${search && `?${search}`}`;
    const limits = method === "PUT" || method === "POST" ? UPLOAD_LIMITS : LIMITS;
    const headers = {
      accept: "*/*",
      ...request.headers,
      // With this digest, the service refuses a body that was damaged on its way.
      "x-amz-content-sha256": createHash("sha256").update(body).digest("hex"),
      // A bucket with Object Lock requires a checksum, and this is the one that all services know.
      ...(method === "PUT" && { "content-md5": createHash("md5").update(body).digest("base64") }),
    };

    // Each attempt has its own signature, because signatures and credentials expire.
    return withRetries(aws, limits.timeoutMs, async () => {
      const credentials = await this.#credentials.get(aws);
      const scope = { region: this.#region, service: "s3", credentials };
      const signed = await signAwsRequest(aws.platform.clock, { method, url, headers }, scope);
      try {
        return read(await requestOnce(aws, { method, url, headers: signed, body }, limits));
      } catch (error) {
        if (!(error instanceof CloudError && error.code === "ExpiredToken")) throw error;
        this.#credentials.clear();
        throw new CloudError(error.message, { isTemporary: true });
      }
    });
  }
}
