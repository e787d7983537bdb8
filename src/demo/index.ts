export type { DemoContext, InnerCommandOptions } from "./demo-context.ts";
export { readDemoState, type DemoState } from "./demo-state.ts";
export type { Incident } from "./incidents.ts";
export { DISCOUNT_KEY } from "./shop-units.ts";
export { startDemo, type Demo } from "./start-demo.ts";
