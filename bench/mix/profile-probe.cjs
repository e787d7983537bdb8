"use strict";
/** Loaded into an agent with `node --require`. The first SIGWINCH starts a CPU profile, and the second writes it to `PROFILES/PID.json`. */
const { writeFileSync } = require("node:fs");
const { Session } = require("node:inspector");

const session = new Session();
process.once("SIGWINCH", () => {
  session.connect();
  session.post("Profiler.enable");
  session.post("Profiler.setSamplingInterval", { interval: 500 });
  session.post("Profiler.start");
  process.once("SIGWINCH", () =>
    session.post("Profiler.stop", (_, { profile }) =>
      writeFileSync(`${process.env.PROFILES}/${process.pid}.json`, JSON.stringify(profile)),
    ),
  );
});
