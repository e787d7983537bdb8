/**
 * Returns the stem of a word, so that "keys" finds "key" and "upgrading" finds "upgrade"; null for
 * a word without meaning. The website's search (site/search.mjs) sends this function's source text
 * to the browser, so it cannot use other names.
 */
export function stem(term: string): string | null {
  const word = term.toLowerCase();
  const fillers = [
    /^(how|what|when|where|which|why)$/,
    /^(am|are|be|can|could|did|do|does|is|need|should|want|was|will|would)$/,
    /^(an?|i|it|its|me|my|our|that|the|there|this|we|your?)$/,
    /^(and|at|by|for|if|in|of|on|or|to|with)$/,
  ];
  if (fillers.some((filler) => filler.test(word))) return null;

  return word
    .replace(/(?<=..)ies$/, "y")
    .replace(/(?<=..[^s])s$/, "")
    .replace(/(?<=.{4})(ing|ed|ion|e)$/, "");
}
