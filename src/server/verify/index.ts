/**
 * Compares the state of all servers at one index: `rollcall operator verify`, and the leader's
 * daily verification.
 */
export { Verifier } from "./verifier.ts";
