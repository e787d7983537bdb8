/** Intentions over the HTTP API of a complete agent. */
import { describe, expect, test } from "vitest";
import { startTestAgent } from "../testkit.ts";
import type { SimAgent } from "../simulation/world.testkit.ts";

const ENTRY = "/v1/config/service-intentions/web";
const EXACT = "/v1/connect/intentions/exact?destination=web&source=";
const put = async (agent: SimAgent, path: string, body: object) =>
  (await agent.request(`PUT ${path}`, body)).body.trim();
const intentions = (...Sources: object[]) => ({ Kind: "service-intentions", Name: "web", Sources });
const API = { Name: "api", Action: "allow" };
const DB = { Name: "db", Action: "deny" };

describe("intentions in config entries", () => {
  test("the config entry and the intentions endpoints show and change the same intentions", async () => {
    await using agent = await startTestAgent("");
    const Meta = { team: "a" };
    expect(await put(agent, "/v1/config", { ...intentions(DB, API), Meta })).toBe("true");
    expect(await agent.get("/v1/connect/intentions")).toMatchObject([
      { SourceName: "api", DestinationName: "web", Action: "allow", Precedence: 9, Meta },
      { SourceName: "db", DestinationName: "web", Action: "deny", Precedence: 9, Meta },
    ]);
    const id = async () => ((await agent.get(`${EXACT}api`)) as { ID?: string }).ID;
    const ID = await id();

    await put(agent, `${EXACT}*`, { Action: "deny" });
    await agent.send({ method: "DELETE", path: `${EXACT}db` });
    const stored = (await agent.get(ENTRY)) as { ModifyIndex: number };
    expect(stored).toMatchObject({ Name: "web", Sources: [API, { Name: "*", Precedence: 8 }] });
    expect(await agent.get("/v1/config/service-intentions")).toEqual([stored]);

    const { ModifyIndex: index } = stored;
    expect(await put(agent, `/v1/config?cas=${index - 1}`, intentions(API))).toBe("false");
    expect(await put(agent, `/v1/config?cas=${index}`, intentions(API))).toBe("true");
    expect(await id()).toBe(ID);
    expect(await agent.send({ path: `${EXACT}*` })).toMatchObject({ status: 404 });

    const remove = (query: string) => agent.send({ method: "DELETE", path: `${ENTRY}${query}` });
    expect(await remove(`?cas=${index}`)).toMatchObject({ body: "false\n" });
    expect(await remove("")).toMatchObject({ status: 200 });
    expect(await agent.get("/v1/connect/intentions")).toEqual([]);
  });

  test("each change of a source raises the index of the entry", async () => {
    await using agent = await startTestAgent("");
    await put(agent, "/v1/config", intentions(API, DB));
    const index = async () => ((await agent.get(ENTRY)) as { ModifyIndex: number }).ModifyIndex;
    const first = await index();
    await agent.send({ method: "DELETE", path: `${EXACT}db` });
    expect(await index()).toBeGreaterThan(first);
  });

  test("permissions decide about HTTP requests; other connections are denied", async () => {
    await using agent = await startTestAgent("");
    const Permissions = [{ Action: "allow", HTTP: { PathPrefix: "/v1", Methods: ["GET"] } }];
    const refusal = await put(agent, `${EXACT}api`, { Permissions });
    expect(refusal).toMatch(/which is incompatible with L7 intentions permissions/);
    await agent.put("/v1/config", { Kind: "service-defaults", Name: "web", Protocol: "http" });
    await agent.put(`${EXACT}api`, { Permissions });
    const stored = await agent.get(`${EXACT}api`);
    expect(stored).toMatchObject({ Permissions });
    expect(stored).not.toHaveProperty("Action");
    expect(await agent.get(ENTRY)).toMatchObject({ Sources: [{ Name: "api", Permissions }] });
    expect(await agent.get("/v1/connect/intentions/check?source=api&destination=web")).toEqual({
      Allowed: false,
    });
  });

  test("a filter does not match the hidden action of an intention with permissions", async () => {
    await using agent = await startTestAgent("");
    const Permissions = [{ Action: "allow", HTTP: { PathPrefix: "/v1" } }];
    await agent.put("/v1/config", { Kind: "service-defaults", Name: "web", Protocol: "http" });
    await agent.put("/v1/config", intentions({ Name: "api", Permissions }, DB));
    const list = (filter: string) => agent.get(`/v1/connect/intentions?filter=${filter}`);
    expect(await list("Action+==+deny")).toMatchObject([{ SourceName: "db" }]);
    expect(await list("Permissions.Action+==+allow")).toMatchObject([{ SourceName: "api" }]);
  });

  test("refuses a filter for the config entries, as Consul does", async () => {
    await using agent = await startTestAgent("");
    const { body } = await agent.send({ path: "/v1/config/service-intentions?filter=Name+==+a" });
    expect(body).toContain("filtering not supported for config entry kind=service-intentions");
  });

  test("a filter does not prevent the deletion of an intention by its names", async () => {
    await using agent = await startTestAgent("");
    await agent.put("/v1/config", intentions(API));
    await agent.send({ method: "DELETE", path: `${EXACT}api&filter=Action+==+deny` });
    expect(await agent.get("/v1/connect/intentions")).toEqual([]);
  });
});

test("a write by name changes the local source, and keeps that of a peer with the same name", async () => {
  await using agent = await startTestAgent("");
  const ofPeer = { ...API, Peer: "east" };
  await agent.put("/v1/config", intentions(ofPeer, { Name: "*", Action: "deny" }));
  const isAllowed = () => agent.get("/v1/connect/intentions/check?source=api&destination=web");
  const expectSources = async (...Sources: object[]) =>
    expect(await agent.get(ENTRY)).toMatchObject({ Sources: [...Sources, { Name: "*" }] });
  expect(await isAllowed()).toEqual({ Allowed: false });
  await agent.send({ method: "DELETE", path: `${EXACT}api` });
  await expectSources(ofPeer);
  await agent.put(`${EXACT}api`, { Action: "deny" });
  await agent.put(`${EXACT}API`, { Action: "allow" });
  await expectSources(ofPeer, { Name: "API", Action: "allow" });
  expect(await isAllowed()).toEqual({ Allowed: true });
  await agent.send({ method: "DELETE", path: `${EXACT}api` });
  await expectSources(ofPeer);
});
