/**
 * Prints every failure and its end, and stores the last offset in a file. It resumes there after a lost connection, at another agent, and after a
 * restart. After a crash the last event may be printed again.
 * Put your own work where the event is printed. A pipe into another program loses events when that program stops.
 *
 *     node dist/examples/subscribers/subscribe.js STATE_FILE AGENT_URL…
 *
 * EVENT_KIND selects other events than `problem.*`; set it to '' for all. With access control, set ROLLCALL_HTTP_TOKEN.
 */
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { connect } from 'rollcall/client';

const [stateFile, ...agents] = process.argv.slice(2);
if (stateFile === undefined || agents.length === 0) {
  console.error('usage: subscribe.js STATE_FILE AGENT_URL…');
  process.exit(2);
}

const client = connect(agents, {
  headers: { 'X-Consul-Token': process.env.ROLLCALL_HTTP_TOKEN ?? '' },
  onError: (message) => console.error(message),
});
const kind = process.env.EVENT_KIND ?? 'problem.*';
for await (const record of client.records({ ...readPosition(stateFile), kinds: kind === '' ? [] : [kind] })) {
  if ('Offset' in record) {
    const { Offset, Time, Kind, Node, Check, From, To, Output, Title } = record;
    // An alert has a title for a person, and the output of these other events is a sentence.
    const reason = [Title ?? (/^(problem|node)\./.test(Kind) ? Output : '')].filter(Boolean);
    await print([Offset, Time, Kind, Node, Check, `${From}>${To}`, ...reason].join(' '));
    writePosition(stateFile, Offset);
  } else if ('Gap' in record) {
    console.error(`events are missing, read /v1/events/problems: ${record.Gap.Reason}`);
    writePosition(stateFile, record.Gap.To);
  } else writePosition(stateFile, record.Position);
}

/** Rejects if the line cannot be written. After `console.log`, the offset would be saved even then. */
function print(line: string): Promise<void> {
  return new Promise((resolve, reject) => {
    process.stdout.write(`${line}\n`, (error) => (error ? reject(error) : resolve()));
  });
}

/**
 * Reads the saved offset and the id of the event log that it belongs to. If there is no file, reading starts with the
 * oldest event.
 */
function readPosition(file: string): { after: number; log?: string } {
  try {
    const [after, log] = readFileSync(file, 'utf8').split(' ');
    return log === undefined ? { after: Number(after) } : { after: Number(after), log };
  } catch {
    return { after: 0 };
  }
}

/** Saves the offset and the log id, replacing the file atomically. */
function writePosition(file: string, offset: number): void {
  writeFileSync(`${file}.new`, `${offset} ${client.log}`);
  renameSync(`${file}.new`, file);
}
