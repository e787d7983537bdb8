/** A broken guarantee, which ends a simulation. */
export class Violation extends Error {}
