/** The HTTP/2 client of gRPC and H2 ping checks. */
import type { ClientHttp2Session } from "node:http2";
import type { Duplex } from "node:stream";
import { protectSession, readThrough, type FairReading } from "../platform/index.ts";

/** More than the longest gRPC message that a check accepts, and the next chunk. */
const RECEIVED_MAX_BYTES = 160 * 1024;

/**
 * Returns the stream for `openSession`. It shares the time for reading with other checks, and closes if the target sends too much. It
 * also hides TLS from Node, which would end the process after some ORIGIN frames.
 */
export function limitResponse(connection: Duplex, reading: FairReading): Duplex {
  let receivedBytes = 0;
  reading.add(connection);
  return readThrough(connection, ({ length }) => (receivedBytes += length) <= RECEIVED_MAX_BYTES);
}

/** Starts a session on a connected stream. Requests name their real authority in a header: some are invalid in a URL. */
export async function openSession(stream: Duplex): Promise<ClientHttp2Session> {
  // Loaded on first use, which makes agents without such checks start faster.
  const { connect } = await import("node:http2");
  const session = connect("http://localhost", {
    createConnection: () => stream,
    settings: { enablePush: false },
  });
  protectSession(session);
  return session;
}
