/**
 * Paths of keys in the HTTP API. Agents redirect `/v1/kv/a//b` to `/v1/kv/a/b`, also if the slashes
 * are percent-encoded, so some keys have no path.
 */

/**
 * Matches a key whose URL the agent would redirect: one with an empty segment before the end, or
 * with a segment "." or "..".
 */
const REDIRECTED = /(?:^|\/)(?:\/|\.{1,2}(?:\/|$))/;

/** Returns whether agents redirect the path of this key or prefix to the path of another one. */
export const isRedirectedKey = (key: string): boolean => REDIRECTED.test(key);

/**
 * Returns the longest prefix of `key` that ends at a slash and is not redirected.
 *
 *     a / b; //c → a/b/     a/../b → a/     ./a → (empty)
 *
 * @returns `key` itself if it is not redirected
 */
export function longestKeyPath(key: string): string {
  const found = REDIRECTED.exec(key);
  if (found === null) return key;
  return key.slice(0, found.index === 0 ? 0 : found.index + 1);
}

/**
 * Matches keys such as `app/.run/web/good`, which an existing cluster can still have. They hold
 * copies of an app's settings, which can be secrets.
 */
export const LEFTOVER_KEY = /\/\.run\/[^/]+\/(?:turn|good)$/;
