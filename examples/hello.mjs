/** A web server that knows nothing about Rollcall. */
import { createServer } from "node:http";

createServer((_, response) => response.end("Hello")).listen(3000);
