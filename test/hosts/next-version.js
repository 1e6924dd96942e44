/**
 * Turns a copy of the sources, in the current folder, into a next release with a feature that needs the next command
 * level. It follows docs/internals/formats.md. `build-next-version` runs it.
 *
 * - `PUT /v1/operator/note?text=TEXT` has a new RPC method, Raft command, snapshot record and event kind.
 * - The event `leader.elected` has a new key in its evidence, so the two versions write this event differently.
 * - Checks of the type `udp` pose as new, so agents of this release are too old for them in `rollcall apply`.
 *
 * With `--check`, it changes nothing and only fails if a text that it replaces is missing.
 */
import { readFileSync, writeFileSync } from 'node:fs';

const write = process.argv.includes('--check') ? () => {} : writeFileSync;

function replace(path, pattern, replacement) {
  const text = readFileSync(path, 'utf8');
  const changed = text.replace(pattern, replacement);
  if (changed === text)
    throw new Error(`${path} no longer contains ${pattern}: adapt test/hosts/next-version.js`);
  write(path, changed);
}

const insertAfter = (path, text, addition) => replace(path, text, `$&${addition}`);

const supported = /(?<=\{ supported: )\d+/;
const level = Number(supported.exec(readFileSync('proto/version.ts', 'utf8'))[0]) + 1;
replace('proto/version.ts', supported, `${level}`);

write(
  'server/fsm/tables/notes.ts',
  `import { z } from 'zod';
  import { defineTable } from '../table.ts';
  export const notesTable = defineTable({
    name: 'notes',
    empty: () => ({ notes: [] }),
    records: { note: { schema: z.string(), save: ({ notes }) => notes, load: ({ notes }, text) => notes.push(text) } },
    restore: null,
    commands: {
      'note.put': {
        level: ${level},
        version: 1,
        schema: z.object({ text: z.string().max(1_000) }),
        apply(change, { text }) {
          change.state.notes = [...change.state.notes, text];
          change.emit({ Kind: 'note.added', Cause: 'operator', Output: text });
          return {};
        },
      },
    },
  });`,
);
replace('server/fsm/tables/index.ts', /^import /m, "import { notesTable } from './notes.ts';\n$&");
insertAfter('server/fsm/tables/index.ts', 'export const tableList = [', 'notesTable,');
insertAfter('proto/schema/constants.ts', "'leader.elected',", "'note.added',");
insertAfter(
  'proto/schema/rpc/operator.ts',
  'export const operatorRpc = {',
  "'note.put': call(z.object({ text: z.string() })).returns(),",
);
insertAfter(
  'server/rpc/methods/operator.ts',
  'defineMethods(operatorRpc, {',
  `'note.put': {
    access: 'operator:write',
    runsOn: 'leader',
    idempotency: 'notIdempotent',
    handle: ({ text }, { consensus }) => consensus.raftNode.propose({ kind: 'note.put', v: 1, text }).then(() => ({})),
  },`,
);
insertAfter(
  'agent/http/consul/operator-schemas.ts',
  'export const operations = {',
  "'PUT /v1/operator/note': { summary: 'Store a note.', query: { text: 'The note.' } },",
);
insertAfter(
  'agent/http/consul/operator.ts',
  'defineRoutes(schemas, {',
  `'PUT /v1/operator/note': {
    access: 'operator:write',
    handler: (request, { rpc }) => rpc.call('note.put', { text: request.get('text') }).then(() => empty()),
  },`,
);

insertAfter('server/fsm/tables/cluster.ts', 'Term: body.term,', "NewKey: '',");
insertAfter('proto/schema/definitions/key-levels.ts', 'Record<string, number> = {', `'check.udp': ${level},`);
