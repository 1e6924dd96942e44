/**
 * Fails when a format changes without a new version, or in a way that breaks an upgrade. See
 * docs/internals/formats.md.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { beforeAll, describe, expect, test } from 'vitest';
import { keyLevels } from '../../proto/schema/definitions/key-levels.ts';
import { root } from '../docs/documents.ts';
import { differences, formatDifference, incompatibilities } from './compatibility.ts';
import { type Description, describeFormats, parseDescription } from './describe.ts';
import { ownRelease, pathIn, releasesWith } from './releases.ts';

/**
 * Changes since the previous release that break a rule and are still safe. Each pattern matches lines that the
 * failing test prints. Give the reason in a comment. Empty this list after a release.
 */
const acceptedChanges: readonly RegExp[] = [
  // The key is removed from a definition before an old server gets it, and is never stored.
  /^definition \w+: \+ \S*\.allow_silence\?/,
  // Below level 9, `notify.store` is encoded as `notify.save`, whose form in the log is still described.
  /^Raft command notify\.save: - /,
  /^Raft command notify\.store: \+ level = /,
];

const releases = releasesWith('formats.txt');
const descriptionOf = (release: string) =>
  parseDescription(readFileSync(pathIn(release, 'formats.txt'), 'utf8'));
let current: Description;

beforeAll(async () => {
  current = await describeFormats();
});

test('the formats are those of the newest description (if not: choose the next version, and run npm run formats)', () => {
  expect(differences(descriptionOf(releases.at(-1)!), current).map(formatDifference)).toEqual([]);
});

test('the previous release can run in one cluster with this one, and read its data until the finalization', () => {
  // The first release has no previous one.
  const previous = releases.findLast((release) => release !== ownRelease) ?? ownRelease;
  const found = incompatibilities(descriptionOf(previous), current, keyLevels);
  expect(found.filter((line) => !acceptedChanges.some((change) => change.test(line)))).toEqual([]);
  expect(acceptedChanges.filter((change) => !found.some((line) => change.test(line)))).toEqual([]);
});

test('each value that an agent keeps in the folder local/ is described', () => {
  const files = readdirSync(`${root}agent`, { recursive: true, encoding: 'utf8' }).filter((path) =>
    path.endsWith('.ts'),
  );
  const sources = files.map((path) => readFileSync(`${root}agent/${path}`, 'utf8')).join('');
  const kept = sources
    .match(/(?<=store\.value(<.*>)?\(')[\w-]+/g)!
    .map((key) => `file local/${key}.state.json`);
  expect([...current.keys()].filter((name) => name.endsWith('.state.json'))).toEqual(kept.sort());
});

describe('the rules', () => {
  /**
   * Judges a release that differs from this one in these lines. `isRaised`: it has the next command level,
   * `NEXT`.
   */
  function judge(format: string, changes: string[], isRaised: boolean, keys: string[] = []): string {
    const level = Number(current.get('command level')![0]);
    const lines = new Set(current.get(format));
    for (const change of changes) {
      const line = change
        .slice(2)
        .replace('NEXT', `${level + 1}`)
        .replace('SAME', `${level}`);
      if (change.startsWith('+')) lines.add(line);
      else expect(lines.delete(line), line).toBe(true);
    }
    const next = new Map([
      ...current,
      [format, [...lines]],
      ['command level', [`${level + Number(isRaised)}`]],
    ]);
    return incompatibilities(current, next, Object.fromEntries(keys.map((key) => [key, level + 1]))).join(
      '\n',
    );
  }

  test.each([
    ['Raft command note.put', ['+ level = NEXT', '+ : object', '+ .text: string'], true],
    ['Raft command kv.write', ['+ .ttlMs?: number'], true],
    ['snapshot record note', ['+ : string'], true],
    ['RPC method note.put', ['+ : object', '+ .params: object'], false],
    ['RPC method status', ['+ .result.disk?: object', '+ .result.disk?.free: number'], false],
    ['event', ['+ .Kind?: "note.added"'], false],
  ])('allow %s: %j', (format, changes, isRaised) => {
    expect(judge(format, changes, isRaised)).toBe('');
  });

  test.each([
    ['Raft command note.put', ['+ level = SAME'], true, 'give it level'],
    ['Raft command note.put', ['+ level = NEXT'], false, 'raise commandLevels.supported'],
    ['Raft command kv.write', ['+ .ttlMs?: number'], false, 'raise commandLevels.supported'],
    ['Raft command kv.write', ['+ .ttlMs: number'], true, 'make it optional'],
    ['snapshot record note', ['+ : string'], false, 'raise commandLevels.supported'],
    ['RPC method status', ['- .result.leader: string'], true, 'keep it'],
    ['RPC method status', ['+ .result.disk: string'], true, 'make it optional'],
    ['file meta.json', ['+ .region: string'], true, 'make it optional'],
    ['definition check', ['+ .websocket?: string'], true, 'add it to keyLevels'],
  ])('refuse %s: %j', (format, changes, isRaised, advice) => {
    expect(judge(format, changes, isRaised)).toContain(advice);
  });

  test('allow new keys and values of definitions that have a level', () => {
    const changes = ['+ .ldap?: object', '+ .ldap?.base: string', '+ .status?: "new"'];
    expect(judge('definition check', changes, true, ['check.ldap', 'check.status=new'])).toBe('');
  });
});
