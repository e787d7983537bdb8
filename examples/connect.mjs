/**
 * Opens a TCP connection to an instance of the service that the argument names. This works for any
 * protocol.
 */
import { once } from "node:events";
import { connect } from "node:net";
import { Client } from "@rollcall/client";

const resolver = new Client().resolver(process.argv[2]);

for (let attempt = 0; attempt < 3; attempt += 1) {
  const instance = await resolver.pick();
  if (instance === undefined) break;
  const socket = connect(instance.port, instance.host);
  try {
    await once(socket, "connect");
    console.log(`connected to ${instance.entry.Service.ID}`);
    socket.end();
    break;
  } catch {
    resolver.markFailed(instance); // The next attempt gets another instance.
  }
}
resolver.close();
