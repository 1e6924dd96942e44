import { expect, test } from 'vitest';
import type { AgentConfig } from '../../../../agent/config/agent-config.ts';
import type { ConfigDifference } from '../../../../agent/config/reload/config-diff.ts';
import { Reloader } from '../../../../agent/config/reload/reloader.ts';

const difference: ConfigDifference = {
  items: [{ item: 'check', id: 'door', change: 'added' }],
  live: ['log_level'],
  restart: ['ports'],
};

function setUp() {
  const reads: Array<{ resolve: () => void; reject: (error: Error) => void }> = [];
  const reports: Array<string | null> = [];
  const lines: string[] = [];
  let applied = 0;
  const line = (text: string) => void lines.push(text);
  const reloader = new Reloader({
    read: () =>
      new Promise((resolve, reject) => {
        reads.push({ resolve: () => resolve({} as AgentConfig), reject });
      }),
    readSecrets: async () => null,
    apply: async () => {
      applied++;
      return difference;
    },
    report: (problem) => reports.push(problem),
    logger: { debug: line, info: line, warn: line, error: line },
  });
  return { reloader, reads, reports, lines, applied: () => applied };
}

test('a reload returns and logs each change', async () => {
  const { reloader, reads, reports, lines } = setUp();
  const answer = reloader.reload();
  reads[0]!.resolve();
  expect(await answer).toBe(difference);
  expect(lines).toEqual(['configuration reloaded', 'reload: check door added']);
  expect(reports).toEqual([null]);
});

test('a reload with errors changes nothing and is reported to the caller, the log and the check', async () => {
  const { reloader, reads, reports, lines, applied } = setUp();
  const answer = reloader.reload();
  reads[0]!.reject(new Error('a.yaml:3:7: error: ports.htp: is not a known key'));
  await expect(answer).rejects.toThrow('a.yaml:3:7');
  expect(applied()).toBe(0);
  expect(reports).toEqual(['a.yaml:3:7: error: ports.htp: is not a known key']);
  expect(lines.join()).toContain('ports.htp');
});

test('requests during a reload share one new reload', async () => {
  const { reloader, reads, applied } = setUp();
  const first = reloader.reload();
  const second = reloader.reload();
  const third = reloader.reload();
  expect(third).toBe(second);
  expect(reads).toHaveLength(1);
  reads[0]!.reject(new Error('half written'));
  await expect(first).rejects.toThrow('half written');
  await expect.poll(() => reads.length).toBe(2);
  reads[1]!.resolve();
  await second;
  expect(applied()).toBe(1);
});
