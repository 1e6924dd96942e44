/** Converts databases that a real Uptime Kuma has written, and applies the results to a real agent. */
import { mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { dirname, join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { parse } from 'yaml';
import { AgentHarness } from '../../agent-harness.ts';
import { rollcall } from '../../cli/harness.ts';
import { kumaFixture } from './fixtures.ts';
import { website } from './website.ts';

const harness = new AgentHarness(afterAll);
const convert = (path: string) => rollcall(['config', 'convert', path]);
const run = (...argv: string[]) => rollcall([...argv, '--http-addr', harness.url]);

function save(content: Buffer | string, name = 'kuma.db'): string {
  const path = join(mkdtempSync(join(harness.folder, 'data #')), name);
  writeFileSync(path, content);
  return path;
}

function open(path: string) {
  const database = new DatabaseSync(path);
  onTestFinished(() => database.close());
  return database;
}

describe('with a running agent', () => {
  beforeAll(async () => {
    await website.listen();
    harness.write('node_meta: {role: web}');
    await harness.start();
    await vi.waitFor(async () => expect((await run('export')).code).toBe(0), { timeout: 60_000 });
    return website.close;
  });

  test('the folder of a stopped Kuma stays as it is', async () => {
    const path = save(kumaFixture('company'));
    expect((await convert(dirname(path))).error).toContain(
      '30 in Uptime Kuma, 27 converted, 1 left out, 1 paused',
    );
    expect(readdirSync(dirname(path))).toEqual(['kuma.db']);
    expect(readFileSync(path).equals(kumaFixture('company'))).toBe(true);
  });

  test('while Kuma writes, its committed changes in the -wal file are read', async () => {
    const path = save(kumaFixture('company'), 'any-name');
    open(path).exec(`PRAGMA journal_mode = WAL; UPDATE monitor SET name = 'Committed' WHERE id = 1;
      BEGIN; UPDATE monitor SET name = 'Unfinished'`);
    expect(parse((await convert(path)).out).targets[0].title).toBe('Committed');
    expect(readFileSync(path).includes('Committed')).toBe(false);
  });

  test.each([
    ['cut off', () => kumaFixture('company').subarray(0, 100_000), 'is damaged'],
    ['partly overwritten', () => kumaFixture('company').fill(0, 100_000, 200_000), 'is damaged'],
    ['text', () => 'This is no database.\n'.repeat(99), 'is no SQLite database'],
    ['empty', () => '', 'is not a database of Uptime Kuma'],
  ])('a file that is %s gets an error', async (_, content, message) => {
    const error = expect.stringContaining(message);
    expect(await convert(save(content()))).toMatchObject({ code: 1, out: '', error });
  });

  test('the data folder of a Kuma with MariaDB gets an error', async () => {
    const folder = dirname(save('{"type": "mariadb"}', 'db-config.json'));
    expect(await convert(folder)).toMatchObject({
      code: 1,
      out: '',
      error: expect.stringContaining('MariaDB'),
    });
  });

  test("another program's database gets an error", async () => {
    const path = save('');
    open(path).exec('CREATE TABLE monitor (inches INTEGER)');
    expect((await convert(path)).error).toContain('is not a database of Uptime Kuma');
  });

  test('each monitor gets the verdict of Kuma, unless the command says otherwise', async () => {
    const path = save(kumaFixture('verdicts'));
    const { out, error } = await convert(path);
    const { port } = website;
    // All monitors are on loopback, and the agent does not have the name of this host.
    const text = out
      .replaceAll(':18080', `:${port}`)
      .replaceAll('interval: 1m', 'interval: 5s')
      .replaceAll(`node: ${hostname()}`, 'node: "*"');
    const notes = error.replace(/.*has an agent with the name.*/g, '');
    expect(await run('apply', save(text, 'kuma.yaml'))).toMatchObject({ code: 0 });
    const rows = open(path)
      .prepare('SELECT DISTINCT name, status FROM monitor JOIN heartbeat ON monitor_id = monitor.id')
      .all() as Array<{ name: string; status: number }>;
    const isUp = new Map(
      rows.map(({ name, status }) => [name.replace('\n', ' ').replaceAll('${', '$ {').trim(), status === 1]),
    );
    const targets: Array<{ name: string; title: string }> = parse(out).targets;
    const unlisted = targets.filter(({ name }) => !notes.includes(`" (${name})`));
    expect(unlisted.length).toBeGreaterThan(120);
    const differing = async () => {
      const { out: lines } = await run('checks');
      const has = (status: string, name: string) => new RegExp(`^${status} +${name} `, 'm').test(lines);
      return unlisted.flatMap(({ name, title }) =>
        has(isUp.get(title) ? 'passing' : 'critical', name) ? [] : title,
      );
    };
    await expect.poll(differing, { interval: 500 }).toEqual([]);
  });

  test('a monitor of localhost is checked by the agent of this machine, whatever its node name is', async () => {
    const argv = ['config', 'convert', save(kumaFixture('company'))];
    const hostsWith = async (ROLLCALL_HTTP_ADDR: string) =>
      new Set((await rollcall(argv, { ROLLCALL_HTTP_ADDR })).out.match(/(?<=^ +node: ).*/gm));
    expect(await hostsWith(harness.url)).toContain('web-1');
    expect(await hostsWith(harness.url)).not.toContain(hostname());
    expect(await hostsWith('127.0.0.1:1')).toContain(hostname());
  });

  test('apply accepts the file, and the agent accepts the commands for the maintenance', async () => {
    const { out, error } = await convert(save(kumaFixture('company')));
    expect(error).toContain('Notifications: 9 of 9 converted');
    expect(error).not.toContain('invented');
    // No request may leave this machine.
    const text = out
      .replaceAll('    checks:', '    from: {select: {node: nobody}}\n$&')
      .replace(/^notify:.*?\n\n/ms, '')
      .replaceAll(/^ {4}receivers: .*\n/gm, '');
    expect(await run('apply', '--dry-run', save(out, 'kuma.yaml'))).toMatchObject({ code: 0 });
    expect(await run('apply', '--prune', save(text, 'kuma.yaml'))).toMatchObject({ code: 0 });
    for (const command of error.match(/(?<=^ {2}rollcall )(silence|maint) .*/gm)!) {
      const words = command.match(/'[^']*'|\S+/g)!.map((word) => word.replaceAll("'", ''));
      expect(await run(...words)).toMatchObject({ code: 0 });
    }
    expect((await run('silence', 'list')).out).toMatch(/api-prod.*Month end/);
  });
});
