/** Prints the settings below `shop/` after each change, and why a change is not used. */
import { Client } from "@rollcall/client";
import { z } from "zod";

const schema = z.object({
  greeting: z.string().default("hello"),
  cart: z.object({ items: z.number().max(100) }),
});
const onFailure = (error) => console.log(error.message);

const settings = await new Client().liveConfig("shop/", schema, { onFailure });
console.log(settings.value);
settings.subscribe((value) => console.log(value));
