/**
 * Requests at a fixed rate, whether or not earlier ones have a response. wrk would slow down
 * together with the agent.
 */
import { HttpConnection } from "../mix/http-connection.ts";

/** Below `http_max_conns_per_client` of the agents. Further requests wait for a connection. */
const CONNECTIONS_MAX = 4000;
const TICK_MS = 5;

/**
 * Sends each request on an idle connection, or else on a new one.
 *
 * @param pathOf returns the path of the request with this number
 * @returns a function that closes the connections, and returns the counts of requests that were
 *   `due`, `served` and `failed`
 */
export function startOpenLoad(
  address: string,
  perSecond: number,
  pathOf: (count: number) => string,
) {
  const connections = new Set<HttpConnection>();
  const idle: HttpConnection[] = [];
  const counts = { due: 0, served: 0, failed: 0 };
  const startedAt = performance.now();
  let sentCount = 0;
  async function send(connection: HttpConnection) {
    const response = await connection
      .send({ path: pathOf(sentCount++), token: "" })
      .catch(() => {});
    counts[response?.status === 200 ? "served" : "failed"] += 1;
    if (connection.isOpen) idle.push(connection);
    else connections.delete(connection);
  }
  const timer = setInterval(() => {
    counts.due = Math.floor((perSecond * (performance.now() - startedAt)) / 1000);
    while (sentCount < counts.due && (idle.length > 0 || connections.size < CONNECTIONS_MAX)) {
      const connection = idle.pop() ?? new HttpConnection(address);
      connections.add(connection);
      void send(connection);
    }
  }, TICK_MS);
  return () => {
    clearInterval(timer);
    for (const connection of connections) connection.close();
    return { ...counts };
  };
}
