export declare function markdownTable(
  titles: readonly string[],
  rows: readonly (readonly string[])[],
): string;
