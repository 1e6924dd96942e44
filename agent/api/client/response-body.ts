/** Reads the body of a response while it arrives. */
import { parseRecord } from './records.ts';
import { withTimeout } from './timers.ts';

/** How long a body may be silent before it counts as lost. An idle stream sends its position every 15 s. */
const idleTimeoutMs = 45_000;
/**
 * Maximum length of a line in a response. An event is only a few kilobytes, so a longer line cannot come from
 * an agent.
 */
const lineLengthMax = 16 * 1024 * 1024;

export type Body = ReadableStream<Uint8Array>;

/**
 * Yields the lines that are not empty. Those that arrive together are yielded together, because a step of an
 * asynchronous generator for each would slow down the reading of old events. Read to the end, or call
 * `return()` to close the connection.
 */
export async function* readLines(
  body: Body,
  idleMs = idleTimeoutMs,
): AsyncGenerator<string[], void, undefined> {
  let rest = '';
  for await (const text of readChunks(body, idleMs)) {
    const lines = (rest + text).split('\n');
    rest = lines.pop()!;
    if (rest.length > lineLengthMax) throw new Error('a line is too long');
    yield lines.filter((line) => line !== '');
  }
}

/** Like `readLines`, but parses each line. Throws for an error record. */
export async function* readRecords<Item extends object>(body: Body): AsyncGenerator<Item[], void, undefined> {
  for await (const lines of readLines(body)) {
    const records: Item[] = [];
    try {
      for (const line of lines) records.push(parseRecord<Item>(line));
    } finally {
      // The records before an error record are valid.
      if (records.length > 0) yield records;
    }
  }
}

/** Reads a body that is one JSON object. */
export async function readObject<Item extends object>(body: Body): Promise<Item> {
  let whole = '';
  for await (const text of readChunks(body, idleTimeoutMs)) whole += text;
  return parseRecord<Item>(whole);
}

async function* readChunks(body: Body, idleMs: number): AsyncGenerator<string, void, undefined> {
  const reader = body.getReader();
  const decoder = new TextDecoder();
  try {
    for (;;) {
      const { done, value } = await withTimeout(reader.read(), idleMs);
      if (done) return;
      yield decoder.decode(value, { stream: true });
    }
  } finally {
    await reader.cancel().catch(() => {});
  }
}
