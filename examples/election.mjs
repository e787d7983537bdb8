/**
 * Takes part in a leader election: `node election.mjs NAME`. Start several instances; one of them
 * leads.
 */
import { once } from "node:events";
import { Client } from "@rollcall/client";

const [, , name] = process.argv;

for await (const term of new Client().election("examples/leader", { value: name })) {
  console.log(`${name} is the leader`);
  // Do the work here. Pass `term.signal` to it, and send `term.fence.number` with each write.
  // The signal is aborted when leadership is lost, and when SIGTERM ends the program.
  await once(term.signal, "abort");
  console.log(`${name} is no longer the leader: ${term.signal.reason.message}`);
}
