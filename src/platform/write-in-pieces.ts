/** Bounds the memory that a TLS socket keeps after a large write. */
import type { Duplex } from "node:stream";

/** The content of one TLS record. */
const PIECE_BYTES = 16_384;

type Done = (error?: Error | null) => void;

/**
 * Makes a TLS socket encrypt one record at a time. Node keeps a native buffer as large as the
 * largest write until the socket closes, so one list of 200 kB would cost 200 kB for each client
 * agent. Each piece takes an iteration of the event loop, so this is not for transfers such as
 * snapshots. Other streams stay as they are.
 *
 * @param stream must get only bytes, no strings
 */
export function writeInPieces(stream: Duplex): void {
  if (!("encrypted" in stream)) return;
  const writePiece = stream._write.bind(stream);
  const write = (bytes: Buffer, encoding: BufferEncoding, done: Done): void => {
    if (bytes.length <= PIECE_BYTES) return writePiece(bytes, encoding, done);
    writePiece(bytes.subarray(0, PIECE_BYTES), encoding, (error) => {
      if (error || stream.destroyed) done(error);
      else write(bytes.subarray(PIECE_BYTES), encoding, done);
    });
  };
  stream._write = write;
  stream._writev = (chunks, done) =>
    write(
      Buffer.concat(chunks.map(({ chunk }) => chunk as Buffer)),
      "buffer" as BufferEncoding,
      done,
    );
}
