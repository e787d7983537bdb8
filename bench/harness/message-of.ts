/** Returns the message of a caught error. */
export const messageOf = (error: unknown) =>
  error instanceof Error ? error.message : String(error);
