/**
 * Leaves the client's features for apps, such as locks and load balancing, out of the web UI. They
 * are methods of `Client`, so the bundler cannot tell that the UI never calls them.
 */

const FILES = /\/(grpc-resolver|live-config|lock|registration|resolver?|service-fetch)\.ts\b/;
/** Matches the client's API that needs those files, except for other objects' namesakes. */
const API =
  /(?<!(Promise|agent|catalog)\s*)\.(election|liveConfig|lock|register(GrpcResolver)?|resolver?|serviceFetch)\(|LockLostError/;

/** Replaces the client's transports for Node, which nothing can select in a browser. */
const WITHOUT_NODE_FETCH = ["readTlsEnvironment", "isTrue", "createTlsFetch", "createSocketFetch"]
  .map((name) => `export function ${name}() {}`)
  .join("\n");

/**
 * Returns stubs for an omitted module, and undefined for any other.
 *
 * @param code the module's JavaScript
 * @throws {Error} if the module uses an omitted feature, which would fail only in the browser
 */
export function omitAppFeatures(code: string, path: string): string | undefined {
  if (!/\.tsx?$/.test(path) || /\/client\/src\/(client|index)\.ts$/.test(path)) return undefined;

  if (path.endsWith("/client/src/node-fetch.ts")) return WITHOUT_NODE_FETCH;

  const isClient = path.includes("/client/src/");
  if (isClient && FILES.test(path)) {
    return [...code.matchAll(/^export (?:async )?(?:class|const|function\*?) (\w+)/gm)]
      .map(([, name]) => `export function ${name}() { throw Error("The UI omits ${name}"); }`)
      .join("\n");
  }

  const [use] = (isClient ? FILES : API).exec(code) ?? [];
  if (use === undefined) return undefined;
  throw new Error(`${path} uses "${use}", which omit-app-features.ts leaves out of the web UI`);
}
