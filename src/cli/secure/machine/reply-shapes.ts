/**
 * Checks the replies of a machine, which may be broken or in a stranger's hands. A removed machine
 * must not crash the push that revokes its key, and some values end up in the directory.
 */
import type { RequestName } from "./requests.ts";

/** A pattern stands for a text, and a list for any number of its item. Objects may have more. */
type Shape = RegExp | "boolean" | readonly [Shape] | Readonly<{ [field: string]: Shape }>;

const TEXT = /^/;

const REPLIES: Readonly<Record<RequestName, Shape | undefined>> = {
  read: {
    lastPushId: TEXT,
    isRunning: "boolean",
    runningSha256: TEXT,
    keyId: TEXT,
    hasSecrets: "boolean",
    revokedKeys: [/^[\da-f]{64}$/i],
  },
  plan: {
    changes: [{ path: TEXT, kind: /^(?:add|replace|delete)$/, difference: [TEXT] }],
    otherFiles: [TEXT],
    changesExecutable: "boolean",
    action: /^(?:nothing|reload|restart|start)$/,
    restartReasons: [TEXT],
    refusals: [TEXT],
    warnings: [TEXT],
  },
  receivePackage: undefined,
  install: undefined,
  activate: undefined,
  pingServers: TEXT,
  readLog: TEXT,
  rollBack: { isRunning: "boolean", notes: [TEXT] },
  retire: /^(?:retired|other machine)$/,
};

/** Returns whether a parsed line has an error, or a reply to this request. */
export function isReplyLine(name: RequestName, line: unknown): boolean {
  if (typeof line !== "object" || line === null) return false;
  if ("error" in line) return fits(line.error, TEXT);
  const reply = REPLIES[name];
  return reply === undefined || fits(line, { reply });
}

function fits(value: unknown, shape: Shape): boolean {
  if (shape === "boolean") return typeof value === "boolean";
  if (shape instanceof RegExp) return typeof value === "string" && shape.test(value);
  if (Array.isArray(shape)) {
    return Array.isArray(value) && value.every((item) => fits(item, shape[0] as Shape));
  }
  return (
    typeof value === "object" &&
    value !== null &&
    Object.entries(shape).every(([field, inner]) => fits(Reflect.get(value, field), inner))
  );
}
