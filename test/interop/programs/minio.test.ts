/**
 * A real server stores its backups in MinIO, behind a proxy that fails one request in five.
 *
 * @module-tag minio
 * @module-tag extended
 */
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { createServer, request as send, type RequestListener } from "node:http";
import { AwsClient } from "aws4fetch";
import { expect, test } from "vitest";
import {
  createDirectory,
  eventually,
  nextAddress,
  Program,
  ROLLCALL,
  run,
  startCluster,
} from "../harness/index.ts";

const [MINIO, PROXY] = [nextAddress(), nextAddress()];
const [USER, PASSWORD, REGION] = ["rollcall", "s3cret-password", "eu-west-1"];

/** Passes a request to MinIO. A lost reply closes the connection after MinIO has done the work. */
const forward =
  (losesReply: boolean): RequestListener =>
  (request, response) => {
    const { method, url: path, headers } = request;
    const upstream = send({ host: MINIO, port: 9000, method, path, headers }, (reply) => {
      if (losesReply) reply.resume().on("end", () => response.destroy());
      else reply.pipe(response.writeHead(reply.statusCode ?? 502, reply.headers));
    });
    request.pipe(upstream.on("error", () => response.destroy()));
  };
const failWith =
  (status: number, code: string): RequestListener =>
  (request, response) => {
    const body = `<Error><Code>${code}</Code></Error>`;
    request.resume().on("end", () => response.writeHead(status).end(body));
  };
const FAULTS = [failWith(503, "SlowDown"), forward(true), failWith(500, "InternalError")];

test("saves, verifies and restores backups, and deletes none", async () => {
  await using _minio = new Program(
    [
      "minio",
      "server",
      `--address=${MINIO}:9000`,
      "--certs-dir",
      createDirectory(),
      createDirectory(),
    ],
    {
      MINIO_ROOT_USER: USER,
      MINIO_ROOT_PASSWORD: PASSWORD,
      MINIO_SITE_REGION: REGION,
      MINIO_BROWSER: "off",
      MINIO_UPDATE: "off",
    },
  );
  const keys = { accessKeyId: USER, secretAccessKey: PASSWORD };
  const admin = new AwsClient({ ...keys, service: "s3", region: REGION, retries: 0 });
  const bucket = `http://${MINIO}:9000/backups`;
  const create = async () => (await admin.fetch(bucket, { method: "PUT" })).status;
  await eventually("a bucket", create, (status) => status === 200);

  const requests: string[] = [];
  await using proxy = createServer((request, response) => {
    const number = requests.push(`${request.method} ${request.url}`);
    const fault = number % 5 === 0 ? FAULTS[(number / 5) % FAULTS.length] : undefined;
    (fault ?? forward(false))(request, response);
  });
  await once(proxy.listen(9000, PROXY), "listening");

  const url = `s3://backups/prod?endpoint=http://${PROXY}:9000`;
  const env = {
    AWS_ACCESS_KEY_ID: USER,
    AWS_SECRET_ACCESS_KEY: PASSWORD,
    AWS_REGION: REGION,
    AWS_EC2_METADATA_DISABLED: "true",
  };
  const flags = [`-hcl=backup { s3 = "${url}", encrypt = false }`];
  await using cluster = await startCluster({ servers: [{ env }], flags });
  const server = await cluster.waitForLeader();
  const variables = Object.entries({ ...env, CONSUL_HTTP_ADDR: `${server.address}:8500` });
  const backup = (...args: readonly string[]) =>
    run(["env", ...variables.map((pair) => pair.join("=")), ROLLCALL, "backup", ...args]);

  const saved: string[] = [];
  const waitForBackup = async (): Promise<void> => {
    const read = async () =>
      (await server.request("/v1/operator/backup")).json() as { Newest: string; LastError: string };
    const { Newest, LastError } = await eventually(
      "a new backup",
      read,
      (status) => status.LastError !== "" || !["", ...saved].includes(status.Newest),
    );
    expect(LastError).toBe("");
    saved.push(Newest);
  };
  await waitForBackup();

  // Each restore causes a backup. With 12 MB that cannot be compressed, it has three parts.
  const body = randomBytes(400_000);
  for (let at = 0; at < 30; at += 1) await server.request(`/v1/kv/${at}`, { method: "PUT", body });
  const snapshot = `${createDirectory()}/state.snap`;
  for (const command of ["save", "restore"]) {
    const argv = [ROLLCALL, "snapshot", command, `-http-addr=${server.address}:8500`, snapshot];
    expect(await run(argv)).toMatchObject({ code: 0 });
  }
  await waitForBackup();
  await server.request("/v1/kv/0", { method: "DELETE" });
  expect(await backup("restore", `-from=${url}`)).toMatchObject({ code: 0 });
  await waitForBackup();
  expect((await server.request("/v1/kv/0")).status).toBe(200);

  for (const name of saved) {
    expect(await backup("verify", `-from=${url}`, name)).toMatchObject({ code: 0, stderr: "" });
  }
  const listing = await (await admin.fetch(`${bucket}?list-type=2`)).text();
  expect(listing.match(/(?<=<Key>prod\/)[^<]*/g)?.toSorted()).toEqual(saved.toSorted());
  expect(requests.filter((one) => one.startsWith("DELETE"))).toEqual([]);
  expect(requests.join()).toContain("partNumber=3");
  expect(requests.length).toBeGreaterThan(5 * FAULTS.length);
  expect(server.output).not.toContain("backup failed");
});
