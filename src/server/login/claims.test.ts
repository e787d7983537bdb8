import { expect, test } from "vitest";
import { parseClaims } from "./claims.ts";

test.each(['"1"', "[1]", '{"toString":1,"valueOf":1}', "1e30"])("refuses the time %s", (exp) => {
  expect(() => parseClaims(`{"exp":${exp}}`)).toThrow("exp is not a time");
});

test("removes the fraction of a time", () => {
  expect(parseClaims('{"exp":1.9}')).toMatchObject({ exp: 1, nbf: 0 });
});
