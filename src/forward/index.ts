/** Forwards the connections of a local port to the instances of a service. */
export { Balancer, type Target } from "./balancer.ts";
