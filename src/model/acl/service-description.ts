/**
 * The description of the policies and tokens that `rollcall secure add-service` creates. By it, the
 * command never takes over others, and the service map knows which service a token belongs to.
 */

export const descriptionOfService = (service: string): string =>
  `Service ${service}, from rollcall secure add-service`;

/** Returns the service that such a description names, or undefined for any other text. */
export const serviceOfDescription = (description: string): string | undefined =>
  /^Service (\S+), from rollcall secure add-service$/.exec(description)?.[1];
