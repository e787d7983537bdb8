export { compileFilter, FILTER_ERROR_PREFIX } from "./compile-filter.ts";
export { parseExpression } from "./parse-expression.ts";
export { regexMatcher, submatchFinder, validateEnvoyRegex } from "./regex.ts";
