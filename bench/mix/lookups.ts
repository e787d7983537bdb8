/**
 * The DNS lookups of the mix. Each answer must contain only addresses of passing instances of its
 * service.
 */
import { createSocket } from "node:dgram";
import type { Load } from "./load.ts";
import type { SecureAgent } from "./secure-agent.ts";
import type { Service } from "./services.ts";

const PORT = 8600;
export const TYPES = { A: 1, SRV: 33 };
const HEADER_BYTES = 12;
/** As resolvers do. */
const TIMEOUT_MS = 5000;

export function runLookups(
  load: Load,
  agents: readonly SecureAgent[],
  services: readonly Service[],
  perSecond: number,
) {
  const pending = new Map<number, (message: Buffer) => void>();
  const socket = createSocket({ type: "udp4", recvBufferSize: 1 << 20 });
  socket.on("message", (message) => pending.get(message.readUInt16BE(0))?.(message));
  load.onStop(() => socket.close());

  const exchange = (id: number, query: Buffer, { address }: SecureAgent) =>
    new Promise<Buffer>((resolve, reject) => {
      const timer = setTimeout(() => reject(new Error(`${address}: no response`)), TIMEOUT_MS);
      pending.set(id, (message) => {
        clearTimeout(timer);
        resolve(message);
      });
      socket.send(query, PORT, address);
    }).finally(() => pending.delete(id));

  load.repeat("DNS", perSecond, async (count) => {
    const { name, passingUntil } = load.pick(services);
    const id = count & 0xffff;
    const query = encodeQuery(id, name, count % 5 === 0 ? TYPES.SRV : TYPES.A);
    // DNS reads are stale by default.
    const oldestAt = performance.now() - load.limitMs;
    const response = await exchange(id, query, load.pick(agents));
    const code = response.readUInt8(3) & 15;
    if (code !== 0) throw new Error(`${name}: response code ${code}`);
    const addresses = addressesOf(response, query.length);
    const isRight =
      addresses.length > 0 && addresses.every((a) => (passingUntil.get(a) ?? -Infinity) > oldestAt);
    if (!isRight) load.onWrong(`DNS: ${name} has addresses [${addresses.join()}]`);
  });
}

export function encodeQuery(id: number, service: string, type: number) {
  const labels = [service, "service", "consul", ""];
  const name = labels.map((label) => String.fromCharCode(label.length) + label).join("");
  const query = Buffer.alloc(HEADER_BYTES + name.length + 4);
  query.writeUInt16BE(id, 0);
  query.writeUInt16BE(1, 4);
  query.write(name, HEADER_BYTES, "latin1");
  query.writeUInt16BE(type, query.length - 4);
  query.writeUInt16BE(1, query.length - 2);
  return query;
}

/**
 * Returns the addresses of the A records in all sections (RFC 1035, 4.1.3).
 *
 * @param at the end of the question
 */
function addressesOf(message: Buffer, at: number) {
  const addresses = [];
  while (at < message.length) {
    while (message.readUInt8(at) > 0 && message.readUInt8(at) < 0xc0) {
      at += 1 + message.readUInt8(at);
    }
    at += message.readUInt8(at) === 0 ? 1 : 2;
    const data = at + 10;
    const end = data + message.readUInt16BE(at + 8);
    if (message.readUInt16BE(at) === TYPES.A) addresses.push(message.subarray(data, end).join("."));
    at = end;
  }
  return addresses;
}
