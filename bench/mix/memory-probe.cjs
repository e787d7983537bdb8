"use strict";
/**
 * Loaded into an agent with `node --expose-gc --require`. Listens on the socket `../../PID`, and
 * answers each connection with the memory after garbage collection and the number of descriptors.
 */
const { readdirSync } = require("node:fs");
const { createServer } = require("node:net");

/** Another thread frees the buffers after a collection. */
const FREE_MS = 100;

/** @param {import("node:net").Socket} socket */
function answer(socket) {
  globalThis.gc?.();
  const { heapUsed, arrayBuffers, rss } = process.memoryUsage();
  const descriptors = readdirSync("/proc/self/fd").length;
  socket.end(JSON.stringify({ heap: heapUsed, buffers: arrayBuffers, descriptors, resident: rss }));
}

createServer((socket) => {
  socket.on("error", () => {});
  globalThis.gc?.();
  setTimeout(answer, FREE_MS, socket);
})
  .listen(`${__dirname}/../../${process.pid}`)
  .unref();
