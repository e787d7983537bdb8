/** Replays the requests of a transcript, whose responses are those of Consul 1.16.4. */

type Send = (request: {
  readonly method: string;
  readonly path: string;
  readonly body: string;
}) => Promise<{ readonly status: number; readonly body: string }>;

const UUID = /[0-9a-f]{8}(-[0-9a-f]{4}){3}-(?!0{12})[0-9a-f]{12}/g;

/**
 * Returns the transcript with the responses of an agent. `ID1` stands for the first ID that it has
 * assigned.
 */
export async function replayTranscript(transcript: string, send: Send): Promise<string> {
  const ids: string[] = [];
  const numberOf = (id: string): number => ids.indexOf(id) + 1 || ids.push(id);
  const lines: string[] = [];
  for (const line of transcript.split("\n")) {
    if (!line.startsWith("<")) lines.push(line);
    const [, method, target = "", body = ""] = /^> (\S+) (\S+) ?(.*)$/.exec(line) ?? [];
    if (method === undefined) continue;
    const path = target.replace(/ID(\d)/, (_, number: string) => ids[Number(number) - 1] ?? "");
    const response = await send({ method, path, body });
    const text = response.body.replace(UUID, (id) => `ID${numberOf(id)}`);
    const shown = response.status === 200 ? withoutVariableParts(text) : JSON.stringify(text);
    lines.push(`< ${response.status} ${shown}`);
  }
  return lines.join("\n");
}

/** Keeps all digits of a hash that does not depend on an ID. */
const withoutVariableParts = (json: string): string =>
  json
    .replace(/\n\s*/g, "")
    .replaceAll('": ', '":')
    .replace(/"(\w+(Index|At|Time))":[^,}]+/g, '"$1":"…"')
    .replace(/"Hash":[^,}]+/g, (hash) => (/"ID\d"/.test(json) ? '"Hash":"…"' : hash));
