/** A Fastify service that registers itself, and calls the service `prices` by its name. */
import { Client } from "@rollcall/client";
import Fastify from "fastify";

const PORT = 3000;
const client = new Client();
const fetch = client.serviceFetch();
const app = Fastify();

app.get("/order/:item", async ({ params: { item } }) => {
  const response = await fetch(`http://prices/price/${encodeURIComponent(item)}`);
  return { ordered: await response.json() };
});

await app.listen({ port: PORT });
await client.register({ Name: "orders", Port: PORT });
