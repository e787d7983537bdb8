export { ExternalNodes } from "./external-nodes.ts";
