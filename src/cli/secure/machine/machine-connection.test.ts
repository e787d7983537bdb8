/** What the operator's end makes of a machine's output. */
import { Duplex, PassThrough } from "node:stream";
import { expect, test } from "vitest";
import { simPlatform } from "../../../platform/sim/index.ts";
import { ConnectionEnded, MachineConnection } from "./machine-connection.ts";
import { MARKER, REMOTE_COMMAND } from "./remote-command.ts";

const STATE = {
  lastPushId: "",
  isRunning: true,
  runningSha256: "",
  keyId: "",
  hasSecrets: false,
  revokedKeys: [],
};

function connectionWith(output: string): MachineConnection {
  const readable = new PassThrough().end(`${output}\n`);
  const stream = Duplex.from({ readable, writable: new PassThrough() });
  return new MachineConnection(stream, simPlatform({ seed: 1 }).clock);
}

const read = (line: unknown) =>
  connectionWith(`Welcome\n$ ${MARKER} ${JSON.stringify(line)}`).call("read", { configDir: "/" });

test("takes no facts from a refusal of sudo that quotes the command", async () => {
  const connection = connectionWith(`Sorry, user a is not allowed to execute ${REMOTE_COMMAND}`);
  await expect(connection.readFacts()).rejects.toThrow(ConnectionEnded);
});

test("finds a reply after noise, and accepts the fields of a later version", async () => {
  expect(await read({ reply: { ...STATE, later: 1 } })).toMatchObject(STATE);
});

test.each([
  null,
  {},
  { reply: null },
  { error: {} },
  { reply: { ...STATE, isRunning: "no" } },
  { reply: { ...STATE, revokedKeys: "a" } },
  { reply: { ...STATE, revokedKeys: ['"]\nenable_script_checks = true'] } },
])("rejects the reply %j", async (line) => {
  await expect(read(line)).rejects.toThrow(SyntaxError);
});

test("every login shell passes the two scripts on unchanged", () => {
  expect(REMOTE_COMMAND).toMatch(/^sh -c '[^'\\!\n]+' '[^'\\!\n]+'$/);
});
