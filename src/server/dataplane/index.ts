/**
 * The gRPC services for programs without an agent, such as Consul Dataplane and consul-k8s. Loaded
 * at the first gRPC connection.
 */
export type { AnswerDns } from "./dataplane-context.ts";
export { dataplaneServices } from "./services.ts";
