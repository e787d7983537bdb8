/**
 * Records which callers cause the most load on an agent (`rollcall top`), and describes calls for
 * the record of usage.
 */
export { CallRecorder } from "./call-recorder.ts";
export { subjectOf, subjectOfArgs, type AnsweredCall } from "./answered-call.ts";
export * from "./using-call.ts";
export { LocalLookups, type LookupReport } from "./local-lookups.ts";
export type { Viewer } from "./recording.ts";
