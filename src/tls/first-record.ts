/**
 * Waits for the first TLS record of a client, so that a handshake uses memory and processor time
 * only when it can proceed.
 */
import type { Duplex } from "node:stream";
import { RollcallError } from "../errors/index.ts";

/** The size of the header of a TLS record: its type, version and length (RFC 8446 §5.1). */
const HEADER_BYTES = 5;
const LENGTH_OFFSET = 3;
const RECORD_MAX_BYTES = HEADER_BYTES + 16_384 + 256;
/** The type of the record with a ClientHello. */
export const HANDSHAKE_RECORD = 22;

/**
 * Returns the first byte of a stream once the whole record has been received, which stays unread.
 * If it is not a record of a handshake, its header is enough.
 *
 * @throws {RollcallError} `net/dial` if the stream closes before, or the signal's reason
 */
export function firstRecordType(stream: Duplex, signal: AbortSignal): Promise<number> {
  return new Promise((resolve, reject) => {
    const settled = (): void => {
      stream.off("readable", read);
      stream.off("close", closed);
      signal.removeEventListener("abort", aborted);
    };

    let neededBytes = HEADER_BYTES;
    const read = (): void => {
      const bytes = stream.read(neededBytes) as Buffer | null;
      // At the end of the stream, `read` can return fewer bytes than requested. The stream then
      // closes.
      if (bytes === null || bytes.length < neededBytes) return;
      const type = bytes.readUInt8();
      const recordBytes = HEADER_BYTES + bytes.readUInt16BE(LENGTH_OFFSET);
      const isComplete =
        type !== HANDSHAKE_RECORD || recordBytes <= neededBytes || recordBytes > RECORD_MAX_BYTES;
      if (isComplete) settled();
      stream.unshift(bytes);
      if (isComplete) {
        resolve(type);
      } else {
        neededBytes = recordBytes;
        read();
      }
    };

    const closed = (): void => {
      settled();
      reject(new RollcallError("net/dial", "EOF"));
    };
    const aborted = (): void => {
      settled();
      reject(signal.reason);
    };

    stream.on("readable", read);
    stream.on("close", closed);
    signal.addEventListener("abort", aborted);
    // If another "readable" listener was removed just before, the new listener does not make the
    // stream request more data. An explicit read does.
    read();
  });
}

/**
 * Returns whether the received ClientHello, which stays unread, contains a server name. A client
 * that has it in another field gains nothing: it could ask for the name.
 */
export function asksForName(stream: Duplex, name: string | undefined): boolean {
  if (name === undefined) return false;
  const hello = stream.read() as Buffer | null;
  if (hello !== null) stream.unshift(hello);
  return hello?.includes(name) === true;
}
