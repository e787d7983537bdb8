/** The HTTP/2 client of gRPC and H2 ping checks. */
import type { ClientHttp2Session } from "node:http2";
import type { Duplex } from "node:stream";

/** Starts a session on a connected stream. Requests name their real authority in a header: some are invalid in a URL. */
export async function openSession(stream: Duplex): Promise<ClientHttp2Session> {
  // Loaded on first use, which makes agents without such checks start faster.
  const { connect } = await import("node:http2");
  // After an ORIGIN frame, Node parses this name as a URL. An invalid one would end the process.
  if ("servername" in stream) Object.assign(stream, { servername: "localhost" });
  return connect("http://localhost", {
    createConnection: () => stream,
    settings: { enablePush: false },
  });
}
