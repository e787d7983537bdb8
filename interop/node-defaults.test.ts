/** bin/rollcall does not inherit the defaults of Node. executable.test.ts runs the same tests. */
import { testNodeDefaults } from "./node-defaults.ts";
import { ROLLCALL } from "./programs.ts";

testNodeDefaults(ROLLCALL, "127.0.35.41");
