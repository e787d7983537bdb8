export * from "./lower-bound.ts";
export * from "./maps.ts";
export * from "./steps.ts";
