/** Describes every format that rollcall stores or transmits, as a text that can be compared line by line. */
import { appliedInputs } from '../../proto/schema/definitions/applied.ts';
import { streamRecord } from '../../proto/schema/event.ts';
import { commandLevels } from '../../proto/version.ts';
import { methods } from '../../server/api/rpc/methods/index.ts';
import { recordKinds } from '../../server/state/fsm/snapshot.ts';
import { tables } from '../../server/state/fsm/state.ts';
import { root } from '../docs/documents.ts';
import { samples } from './samples.ts';
import { linesOfInterface, linesOfSchema } from './shape.ts';

/** The lines of each format, by its name. */
export type Description = ReadonlyMap<string, readonly string[]>;

const heading = '# Written by `npm run formats`. docs/internals/formats.md explains this file.';

export async function describeFormats(): Promise<Description> {
  const folder = `${root}test/formats`;
  const formats = linesOfInterface(`${folder}/tsconfig.json`, `${folder}/types.ts`, 'Formats');
  formats.set('command level', [`${commandLevels.supported}`]);
  for (const [kind, { level = 0 }] of tables.flatMap(({ commands }) => Object.entries(commands)))
    formats.get(`Raft command ${kind}`)!.unshift(`level = ${Math.max(level, commandLevels.previous)}`);
  for (const [name, { kind }] of Object.entries(methods))
    formats.get(`RPC method ${name}`)!.unshift(`kind = ${kind}`);
  for (const [kind, { definition }] of recordKinds)
    formats.set(`snapshot record ${kind}`, linesOfSchema(definition.schema));
  formats.set('event', linesOfSchema(streamRecord));
  // These three are stored as the text that `rollcall apply` has sent, and each server parses that text.
  formats.set('definition check', linesOfSchema(appliedInputs.fleet_checks));
  formats.set('definition targets', linesOfSchema(appliedInputs.targets.omit({ checks: true })));
  formats.set('definition cron_jobs', linesOfSchema(appliedInputs.cron_jobs));
  return new Map([...formats, ...Object.entries(await samples())].sort(([a], [b]) => (a < b ? -1 : 1)));
}

export function formatDescription(description: Description): string {
  const sections = [...description].map(([name, lines]) => [`## ${name}`, ...lines].join('\n'));
  return `${[heading, ...sections].join('\n\n')}\n`;
}

export function parseDescription(text: string): Description {
  const sections = text
    .trimEnd()
    .split('\n\n## ')
    .slice(1)
    .map((section) => section.split('\n'));
  return new Map(sections.map(([name, ...lines]) => [name!, lines]));
}
