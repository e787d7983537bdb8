import { createServer } from "node:http";
import { Client } from "@rollcall/client";

const port = Number(process.env.PORT);
let greeting = "Hello";
// Connects to CONSUL_HTTP_ADDR (default 127.0.0.1:8500).
const client = new Client();
const fetchService = client.serviceFetch();
// Follows the healthy instances, and keeps the last list during an outage.
const greeters = client.resolver("greeter");

const routes = {
  "/greeting": () => `${greeting}\n`,
  "/instances": async () => {
    const instances = await greeters.instances();
    return instances.map(({ host, port }) => `${host}:${port}\n`).join("");
  },
  "/call": async () => (await fetchService("http://greeter/greeting")).text(),
};

createServer(async (request, response) => {
  const route = routes[request.url];
  if (route === undefined) return response.writeHead(404).end();
  try {
    response.end(await route());
  } catch (error) {
    response.writeHead(502).end(`${error.message}\n`);
  }
}).listen(port);

await client.register({ Name: "greeter", Port: port }, { ttl: "15s" });

// Runs at startup and whenever the key changes.
for await (const entry of client.kv.watch("greeter/greeting")) {
  greeting = entry?.text() ?? "Hello";
}
