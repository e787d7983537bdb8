import { once } from "node:events";
import { createServer, type AddressInfo } from "node:net";
import { expect, test } from "vitest";
import { isListening } from "./listening-sockets.ts";

test.runIf(process.platform === "linux")(
  "reads the table again only if it is too old",
  async () => {
    const server = createServer().listen(0, "127.0.0.1");
    await once(server, "listening");
    const address = { host: "127.0.0.1", port: (server.address() as AddressInfo).port };
    const wasListening = await isListening(address);
    await server[Symbol.asyncDispose]();

    const [reused, fresh] = [await isListening(address, Infinity), await isListening(address)];
    expect([wasListening, reused, fresh]).toEqual([true, true, false]);
  },
);
