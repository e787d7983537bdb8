/**
 * Encrypts streams in the `age` format (https://age-encryption.org/v1). The library is in this
 * module because it draws its own random numbers. They determine only the keys and the encrypted
 * bytes, never a length or an order of events, so a simulation stays reproducible.
 */
import { messageOf, refused } from "../errors/index.ts";
import { convertOnThreads } from "./convert-on-threads.ts";
import type { Clock, Platform } from "./platform.ts";
import { onThreads } from "./timers.ts";

type Slices = AsyncIterable<Uint8Array>;
type AgePlatform = Pick<Platform, "clock" | "scheduler">;

/** The first bytes of each encrypted file. */
export const AGE_MAGIC = "age-encryption.org/";
/** The cipher runs on the event loop, and needs about a millisecond for this many bytes. */
const STEP_BYTES = 64 * 1024;

const loadLibrary = (clock: Clock) => onThreads(clock, import("age-encryption"));

/** The error for a file that was encrypted to other keys. The file can be intact. */
export class NoAgeKeyError extends Error {
  constructor() {
    super("it was encrypted with another key");
  }
}

export async function createAgeSecretKey(clock: Clock): Promise<string> {
  return (await loadLibrary(clock)).generateX25519Identity();
}

/** Returns undefined for an invalid key, because the library's error would contain the secret. */
export async function agePublicKeyOf(clock: Clock, secretKey: string): Promise<string | undefined> {
  const { identityToRecipient } = await loadLibrary(clock);
  return onThreads(clock, identityToRecipient(secretKey)).catch(() => undefined);
}

export async function isAgePublicKey(clock: Clock, publicKey: string): Promise<boolean> {
  const encrypter = new (await loadLibrary(clock)).Encrypter();
  try {
    encrypter.addRecipient(publicKey);
    return true;
  } catch {
    return false;
  }
}

/** Yields a file that the secret key of any of `publicKeys` decrypts. */
export async function* encryptAge(
  platform: AgePlatform,
  content: Slices,
  publicKeys: readonly string[],
): Slices {
  const encrypter = new (await loadLibrary(platform.clock)).Encrypter();
  for (const key of publicKeys) encrypter.addRecipient(key);
  yield* convert(platform, content, "encrypt", (input) => encrypter.encrypt(input));
}

/**
 * Yields the content of a file. A truncated file fails only at its end.
 *
 * @param secretKeys must be valid; see `agePublicKeyOf`
 * @throws {NoAgeKeyError} before the first slice
 * @throws {RollcallError} `request/refused` if the file is damaged. Errors of `file` pass through.
 */
export async function* decryptAge(
  platform: AgePlatform,
  file: Slices,
  secretKeys: readonly string[],
): Slices {
  const decrypter = new (await loadLibrary(platform.clock)).Decrypter();
  for (const key of secretKeys) decrypter.addIdentity(key);
  // The library tries this one last. Its own error for that case has no type.
  decrypter.addIdentity({ unwrapFileKey: () => Promise.reject(new NoAgeKeyError()) });
  yield* convert(platform, file, "decrypt", (input) => decrypter.decrypt(input));
}

/** Passes slices through the library, and lets other work run after each step. */
async function* convert(
  { clock, scheduler }: AgePlatform,
  slices: Slices,
  verb: string,
  start: (input: ReadableStream<Uint8Array>) => Promise<Slices>,
): Slices {
  let sourceError: unknown;
  async function* readSteps(): AsyncGenerator<Uint8Array, void> {
    try {
      for await (const slice of slices) {
        for (let at = 0; at < slice.length; at += STEP_BYTES) {
          await scheduler.yield("bulk", verb);
          yield slice.subarray(at, at + STEP_BYTES);
        }
      }
    } catch (error) {
      sourceError = error;
      throw error;
    }
  }

  const steps = readSteps();
  try {
    yield* convertOnThreads(clock, steps, async function* (input) {
      yield* await start(ReadableStream.from(input));
    });
  } catch (error) {
    if (error === sourceError || error instanceof NoAgeKeyError) throw error;
    throw refused(`failed to ${verb}: ${messageOf(error)}`);
  } finally {
    // The library does not close its input if it refuses the header.
    await steps.return();
  }
}
