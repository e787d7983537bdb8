// An app that knows nothing of Rollcall, and has no graceful shutdown. Usage: ADDRESS PORT
const { MODE = "none" } = process.env;
if (MODE === "crash") process.exit(3);

const [address, port] = process.argv.slice(2);
require("node:http")
  .createServer((_, response) => response.writeHead(MODE === "sick" ? 503 : 200).end(MODE))
  .listen(Number(port), address);
