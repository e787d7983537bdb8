/** Consul 1.16.4, which no package registry has. Live tests run only if the variable `CONSUL_1_16` names the program. */
export const CONSUL_1_16: string | undefined = process.env["CONSUL_1_16"] || undefined;
