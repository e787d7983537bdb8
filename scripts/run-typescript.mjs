/**
 * Runs a TypeScript file on the Node of the executable, because Node 20 cannot run it.
 *
 *     node scripts/run-typescript.mjs FILE [ARGUMENT…]
 */
import "./install.mjs";
import { checkoutNode } from "./build/node-programs.mjs";
import { runOrExit } from "./run-program.mjs";

await runOrExit([checkoutNode(), ...process.argv.slice(2)]);
