/**
 * Turns text into search terms. The website's search (site/search.mjs) sends the source text of
 * these functions to the browser, so they cannot use other names.
 */

/**
 * Returns separators and words in alternation. A verb such as "log in" counts as one word, so that
 * it matches "login" rather than "logs".
 */
export function splitWords(text: string): string[] {
  return text.split(
    /((?:back up|fail over|log in|roll back|roll out|set up)\b|[\p{L}\p{N}]+(?:['’][st]\b)?)/iu,
  );
}

/**
 * Returns the stem of a word, so that "keys" finds "key", "upgrading" finds "upgrade" and "logging"
 * finds "log"; null for a separator or a word without meaning.
 */
export function stem(term: string): string | null {
  const word = term
    .toLowerCase()
    .replace(/^(\w+n['’]t|cannot)$/, "not")
    .replace(/^unregist/, "deregist")
    .replaceAll(/['’]s$|[^\p{L}\p{N}]/gu, "");
  const fillers = [
    /^(how|what|when|where|which|why)$/,
    /^(am|are|be|can|could|did|do|does|is|need|should|want|was|will|would)$/,
    /^(an?|i|it|its|me|my|our|that|the|there|this|we|your?)$/,
    /^(and|as|at|but|by|for|from|if|in|of|on|or|to|with)$/,
  ];
  if (word === "" || fillers.some((filler) => filler.test(word))) return null;

  // "Setting" is a noun of its own, so it keeps its double consonant and doesn't match "set".
  return word
    .replace(/(?<=..)ie[sd]$/, "y")
    .replace(/(?<=..[^s])s$/, "")
    .replace(/(?<=..)(?<!^se)([gmnpt])\1(ing|ed)$/, "$1")
    .replace(/(?<=.{4})ence$/, "ent")
    .replace(/(?<=.{4})(ing|ed|ion|e)$/, "");
}
