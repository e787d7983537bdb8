import { expect, onTestFinished, test } from "vitest";
import { GrpcChannel, GrpcServer, toFrames } from "../../grpc/index.ts";
import { testMemory } from "../../limits/testkit.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { startXdsRelay } from "./xds-relay.ts";

const address = { host: "127.0.0.1", port: 8502 };

/** Starts a relay, and an agent that answers each message with the call's token. */
async function startRelay(agent: "answers" | "hangs" | "is down" = "answers") {
  const platform = simPlatform({ seed: 1 });
  const { clock, network } = platform;
  const limits = { ...platform, memory: testMemory(), messageMaxBytes: 100, callsMax: 1 };
  const server = new GrpcServer({
    ...limits,
    start(call) {
      call.accept();
      const receive = () => call.send(toFrames([Buffer.from(call.header("x-consul-token"))]));
      return { receive, ended() {}, closed() {} };
    },
  });
  if (agent === "answers") await network.listen(address, (socket) => server.accept(socket));
  if (agent === "hangs") {
    await network.listen(address, (socket) => void socket.on("error", () => {}));
  }

  const tokenFile = { secret: "old", read: async (): Promise<string> => tokenFile.secret };
  const relay = await startXdsRelay({
    platform,
    agent: { address },
    tokenFile,
    async beforeCall() {},
  });
  onTestFinished(async () => await relay[Symbol.asyncDispose]());

  const events: string[] = [];
  const call = async (password = relay.bootstrap.token) => {
    const socket = await network.connect(relay.bootstrap.grpc.address, new AbortController());
    new GrpcChannel(socket, { ...limits, authority: "a" })
      .start(
        { path: "/a/b", metadata: { "x-consul-token": password } },
        {
          receive: (message) => void events.push(Buffer.from(message).toString()),
          closed: (error) => void events.push(error?.status ?? "ok"),
        },
      )
      .send(Buffer.from("request"));
    await clock.run(60_000);
  };
  return { tokenFile, events, call };
}

test("keeps a call open until the token changes", async () => {
  const { tokenFile, events, call } = await startRelay();
  await call();
  expect(events).toEqual(["old"]);
  tokenFile.secret = "new";
  await call();
  expect(events.toSorted()).toEqual(["new", "ok", "old"]);
});

test.each(["", "old", "0".repeat(32)])("refuses the password %j", async (password) => {
  const { events, call } = await startRelay();
  await call(password);
  expect(events).toEqual(["unauthenticated"]);
});

test.each(["hangs", "is down"] as const)("ends the call if the agent %s", async (agent) => {
  const { events, call } = await startRelay(agent);
  await call();
  expect(events).toEqual(["unavailable"]);
});
