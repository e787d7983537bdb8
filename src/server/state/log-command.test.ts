import { readFileSync } from "node:fs";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { RollcallError } from "../../errors/index.ts";
import { randomCommand } from "../endpoints/random-commands.testkit.ts";
import { any, jsonDecoder, struct, type Command } from "../../model/index.ts";
import { decodeCommand, encodeCommand } from "./log-command.ts";
import { decodeSnapshot } from "./snapshot/snapshot-decode.ts";
import { encodeSnapshot } from "./snapshot/snapshot-encode.ts";
import { Store } from "./store.ts";
import { plain, recordedCommands } from "./testkit.ts";

const recordings = recordedCommands((name) =>
  readFileSync(new URL(`testdata/${name}`, import.meta.url)),
);

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString("hex");

function decoded(bytes: Uint8Array): Command {
  const command = decodeCommand(bytes);
  if (command === undefined) throw new Error("skipped");
  return command;
}

/**
 * Consul accepts a logged service without weights and stores the default ones. Rollcall adds them
 * when it decodes.
 */
const WITHOUT_WEIGHTS = "fsm/log-00-Register-service.bin";

/** Fields that the recordings lack. They are zero after decoding, and are not encoded then. */
const NEWER_FIELDS = new Set(
  `AccessLogs AI DestinationPartition DestinationPeer DestinationPort DisableRedirects EnvoyExtensions ExposedPort H2PING H2PingUseTLS HasEmptyResult
  Interval LocalBindSocketMode LocalBindSocketPath LocalServiceSocketPath Locality Mode MutualTLSMode OSService PeerName Ports
  Peer SamenessGroup SessionName SocketPath TCPUseTLS TLSServerName Targets Timeout TransparentProxy UDP`.split(
    /\s+/,
  ),
);

function withoutNewerFields(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withoutNewerFields);
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) return value;
  const fields = Object.entries(value).filter(([name]) => !NEWER_FIELDS.has(name));
  return Object.fromEntries(fields.map(([name, field]) => [name, withoutNewerFields(field)]));
}

describe("recorded commands of Consul's log", () => {
  test.each(recordings)("$file decodes, and encodes to the same bytes", (recorded) => {
    const command = decoded(recorded.bytes);
    const [body] = [plain(recorded.decoded.body)];
    if (recorded.file === WITHOUT_WEIGHTS) {
      expect(body).toMatchObject({ Service: { Weights: null } });
      expect(command.body).toMatchObject({ Service: { Weights: { Passing: 1, Warning: 1 } } });
      return;
    }
    expect({ body }).toMatchObject({ body: withoutNewerFields(plain(command.body)) });
    expect(command.type).toBe(recorded.decoded.name.replace("(legacy)", ""));
    expect(hex(encodeCommand(command))).toBe(hex(recorded.bytes));
  });

  test("every type up to 30 has a recording", () => {
    const seen = new Set(recordings.map(({ bytes }) => (bytes[0] ?? 0) & 0x7f));
    const known = Array.from({ length: 128 }, (_, code) => code).filter((code) =>
      knows(Uint8Array.of(code)),
    );
    expect(known.filter((code) => code <= 30 && !seen.has(code))).toEqual([]);
  });
});

test("decodes commands with deep nesting and many elements", () => {
  const register = recordings.find(({ file }) => file === WITHOUT_WEIGHTS);
  const command = decoded(register?.bytes ?? new Uint8Array()) as Command & { type: "Register" };
  const service = command.body.Service as NonNullable<typeof command.body.Service>;
  const { V } = jsonDecoder(struct("Deep", { V: any() }), { unknown: "refuse" })(
    `{"V":{"a":${"[".repeat(199)}${"]".repeat(199)}}}`,
  );
  const Proxy = { ...service.Proxy, Config: V as typeof service.Proxy.Config };
  const Tags = Array.from({ length: 1_100_000 }, () => "");
  const full = { ...command, body: { ...command.body, Service: { ...service, Proxy, Tags } } };
  expect(hex(encodeCommand(decoded(encodeCommand(full))))).toBe(hex(encodeCommand(full)));
});

/** Whether the error is about the missing body, not about the type. */
function knows(encoded: Uint8Array): boolean {
  try {
    decodeCommand(encoded);
    return false;
  } catch (error) {
    return !(error as Error).message.includes("unknown log command");
  }
}

test("an unknown type is an error, unless its flag allows to ignore it", () => {
  expect(() => decodeCommand(Uint8Array.of(44, 0x80))).toThrow("unknown log command type 44");
  expect(decodeCommand(Uint8Array.of(44 | 0x80, 0x80))).toBeUndefined();
  expect(() => decodeCommand(new Uint8Array())).toThrow("empty");
});

test("any command decodes to itself", () => {
  fc.assert(
    fc.property(randomCommand, (command) => {
      expect(decoded(encodeCommand(command))).toEqual(command);
    }),
  );
});

test("fields that JSON omits are encoded unless they are empty", () => {
  const body = {
    ...(decoded(recordings[0]?.bytes ?? new Uint8Array()).body as object),
    Token: "secret",
  };
  const again = decoded(encodeCommand({ type: "Autopilot", body } as Command));
  expect(again.body).toHaveProperty("Token", "secret");
});

const FUZZ_RUNS = Number(process.env["FUZZ_RUNS"] ?? 2_000);

test("any bytes are either a command that can be applied, or malformed", async () => {
  const recorded = recordings.map(({ bytes }) => bytes);
  const mutated = fc
    .record({
      bytes: fc.constantFrom(...recorded),
      changes: fc.array(fc.tuple(fc.nat(), fc.nat(255)), { maxLength: 6 }),
      length: fc.nat(),
    })
    .map(({ bytes, changes, length }) => {
      const copy = Uint8Array.from(bytes);
      for (const [at, value] of changes) copy[at % copy.length] = value;
      return length % 3 === 0 ? copy.subarray(0, length % copy.length) : copy;
    });
  const store = new Store();
  fc.assert(
    fc.property(fc.oneof(mutated, fc.uint8Array({ maxLength: 200 })), (bytes) => {
      try {
        const command = decodeCommand(bytes);
        if (command === undefined) return;
        encodeCommand(command);
        store.apply(store.lastIndex + 1, command);
      } catch (error) {
        if (!(error instanceof RollcallError) || error.code !== "wire/malformed") throw error;
      }
    }),
    { numRuns: FUZZ_RUNS },
  );
  // No applied command may make a snapshot unreadable.
  const content = { tables: store.snapshot(), lastIndex: store.lastIndex, chunks: new Map() };
  expect((await decodeSnapshot(encodeSnapshot(content))).lastIndex).toBe(store.lastIndex);
});
