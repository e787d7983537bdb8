/**
 * Pauses the reading of connections for several reasons at the same time, also of those that Node's
 * native code would read.
 */
import { Duplex } from "node:stream";

/**
 * The maximum number of bytes that the receiver gets at once. HTTP/2 needs up to 12 µs for a byte,
 * if it repeats an invalid header of its table.
 */
const SLICE_BYTES = 2048;

/** The objects that need a connection to be paused. */
const pauses = new WeakMap<Duplex, Set<object>>();

/** Pauses a connection until `resumeReading` was called for each owner that has paused it. */
export function pauseReading(connection: Duplex, owner: object): void {
  const owners = pauses.get(connection) ?? new Set();
  if (!pauses.has(connection)) {
    pauses.set(connection, owners);
    // Node also resumes a connection some time after its last "readable" listener was removed.
    connection.on("resume", () => {
      if (owners.size > 0) connection.pause();
    });
  }
  owners.add(owner);
  connection.pause();
}

/**
 * Ends one owner's pause of a connection, which resumes when no owner pauses it any more. Does
 * nothing if the owner has not paused the connection.
 */
export function resumeReading(connection: Duplex, owner: object): void {
  const owners = pauses.get(connection);
  if (owners?.delete(owner) === true && owners.size === 0) connection.resume();
}

/** Passes on the data of a connection in short slices, so that a pause takes effect soon. */
export function readInSlices(connection: Duplex, receive: (slice: Buffer) => void): void {
  connection.on("data", (bytes: Buffer) => {
    if (connection.destroyed) return;
    if (bytes.length <= SLICE_BYTES) return receive(bytes);
    const slice = bytes.subarray(0, SLICE_BYTES);
    // Pause until the next microtask, and put the rest back into the stream. `receive` or other
    // code can then pause the connection before the rest is delivered.
    pauseReading(connection, slice);
    connection.unshift(bytes.subarray(SLICE_BYTES));
    queueMicrotask(() => resumeReading(connection, slice));
    receive(slice);
  });
}

/**
 * Returns a stream that owns `connection`, and receives nothing while that is paused. Node's HTTP/2
 * would read a socket natively, and ignore pauses. The stream passes on short slices and buffers
 * none, so that a pause takes effect soon.
 *
 * @param accepts inspects each received chunk; false closes both streams
 */
export function readThrough(connection: Duplex, accepts: (bytes: Uint8Array) => boolean): Duplex {
  const wrapper: Duplex = new Duplex({
    read() {},
    writev(chunks, done) {
      connection.cork();
      for (const [at, { chunk }] of chunks.entries()) {
        connection.write(chunk, at === chunks.length - 1 ? done : undefined);
      }
      connection.uncork();
    },
    final: (done) => void connection.end(done),
    destroy(error, done) {
      connection.destroy();
      done(error);
    },
  });
  pauseReading(connection, wrapper);
  wrapper.on("pause", () => pauseReading(connection, wrapper));
  wrapper.on("resume", () => {
    if (!wrapper.isPaused()) resumeReading(connection, wrapper);
  });
  readInSlices(connection, (slice) => {
    if (accepts(slice)) wrapper.push(slice);
    else wrapper.destroy();
  });
  connection.on("end", () => wrapper.push(null));
  // The user of the stream may add its listener later.
  wrapper.on("error", () => {});
  connection.on("error", (error) => wrapper.destroy(error));
  connection.on("close", () => wrapper.destroy());
  if (connection.destroyed) wrapper.destroy();
  return wrapper;
}
