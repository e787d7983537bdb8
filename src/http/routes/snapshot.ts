/** `/v1/snapshot`: saves and restores the state of the servers (Consul HTTP API, "Snapshot"). */
import { finished } from "node:stream/promises";
import { createGunzip } from "node:zlib";
import { RollcallError } from "../../errors/index.ts";
import { drained, onThreads, type Clock } from "../../platform/index.ts";
import type { SnapshotOptions } from "../../rpc/index.ts";
import { auditKind } from "../audit.ts";
import { DC_PARAMETERS, tokenOf } from "../query-options.ts";
import { indexHeaders } from "../read.ts";
import type { HttpRequest } from "../request.ts";
import { EMPTY_RESPONSE, type HttpResponse } from "../response.ts";
import { defineRoute, EMPTY_SUCCESS, type Parameters } from "../route.ts";

const ARCHIVE_TYPE = "application/x-gzip";

async function save(request: HttpRequest): Promise<HttpResponse> {
  const saved = await request.context.snapshots.save(optionsOf(request));
  const { index: Index, knownLeader: KnownLeader, lastContactMs: LastContactMs } = saved;
  const headers = indexHeaders({ Index, KnownLeader, LastContactMs });
  const chunks = requireComplete(request.context.platform.clock, saved.archive);
  // Start the generator, because only a started one runs its `finally` when it is closed.
  await chunks.next();
  return {
    status: 200,
    headers: [...headers, "Content-Type", ARCHIVE_TYPE],
    body: undefined,
    chunks,
  };
}

/**
 * Yields an empty chunk, and then the archive. A remote archive ends with its connection, even if
 * the remote server crashes.
 *
 * @throws {RollcallError} `wire/malformed` at the end of an incomplete archive
 */
async function* requireComplete(
  clock: Clock,
  archive: AsyncGenerator<Uint8Array, void>,
): AsyncGenerator<Uint8Array, void> {
  const gunzip = createGunzip().resume();
  const isComplete = finished(gunzip).then(
    () => true,
    () => false,
  );
  try {
    yield new Uint8Array();
    for await (const bytes of archive) {
      if (!gunzip.write(bytes) && !gunzip.destroyed) await onThreads(clock, drained(gunzip));
      yield bytes;
    }
    gunzip.end();
    if (!(await onThreads(clock, isComplete))) {
      throw new RollcallError("wire/malformed", "the snapshot is incomplete");
    }
  } finally {
    gunzip.destroy();
    await archive.return();
  }
}

async function restore(request: HttpRequest): Promise<HttpResponse> {
  await request.context.snapshots.restore(request.bodyChunks(), optionsOf(request));
  return EMPTY_RESPONSE;
}

function optionsOf(request: HttpRequest): SnapshotOptions {
  const { query } = request;
  return {
    datacenter: query.get("dc"),
    consistency: query.has("stale") ? "stale" : "default",
    token: tokenOf(request),
  };
}

const PARAMETERS: Parameters = {
  ...DC_PARAMETERS,
  stale: {
    description:
      "Lets any server provide the snapshot when saving, even without a leader. The snapshot may be missing the latest writes.",
    type: "flag",
  },
};

export const snapshotRoutes = [
  defineRoute("/v1/snapshot", "Snapshot", {
    scope: "cluster",
    audit: auditKind("state"),
    GET: {
      summary: "Save a snapshot of the cluster state",
      permission: "by-server",
      query: PARAMETERS,
      responseHeaders: "index",
      responses: {
        200: { description: "A gzipped tar archive", contentType: ARCHIVE_TYPE },
      },
      handle: save,
    },
    PUT: {
      summary: "Restore a snapshot, replacing the cluster state",
      permission: "by-server",
      query: PARAMETERS,
      requestBody: { description: "A previously saved snapshot", contentType: ARCHIVE_TYPE },
      responses: { ...EMPTY_SUCCESS, 500: { description: "Invalid archive; nothing was changed" } },
      handle: restore,
    },
  }),
];
