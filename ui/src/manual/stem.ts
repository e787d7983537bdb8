/**
 * Returns the stem of a word, so that "keys" finds "key" and "upgrading" finds "upgrade"; null for
 * a word without meaning. The website's search (site/search.mjs) sends this function's source text
 * to the browser, so it cannot use other names.
 */
export function stem(term: string): string | null {
  const word = term.toLowerCase();
  if (
    /^(an?|and|are|by|can|do|for|how|i|in|is|it|my|of|on|or|the|to|what|with|your?)$/.test(word)
  ) {
    return null;
  }
  return word
    .replace(/(?<=..)ies$/, "y")
    .replace(/(?<=..[^s])s$/, "")
    .replace(/(?<=.{4})(ing|ed|ion|e)$/, "");
}
