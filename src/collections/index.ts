export * from "./lower-bound.ts";
export * from "./maps.ts";
export * from "./portions.ts";
export * from "./steps.ts";
export * from "./texts.ts";
