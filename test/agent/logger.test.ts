import { expect, test } from 'vitest';
import { makeLogger } from '../../agent/logger.ts';
import { hostRandom } from '../../proto/runtime/host-random.ts';
import { makeSecret } from '../../proto/secrets/own-secrets.ts';

function written(logJson: boolean) {
  const lines: string[] = [];
  const logger = makeLogger(
    { logLevel: 'info', logJson, nodeName: 'web-1' },
    (line) => void lines.push(line),
  );
  return { lines, logger };
}

test('a text line has time, level, message and fields', () => {
  const { lines, logger } = written(false);
  logger.warn('cannot join', { address: 'a:1', tries: 3 });
  expect(lines).toHaveLength(1);
  expect(lines[0]).toMatch(/^\d{4}-\d\d-\d\dT[\d:.]+Z warn cannot join address="a:1" tries=3\n$/);
});

test('a JSON line is one object', () => {
  const { lines, logger } = written(true);
  logger.info('joined', { member: 'web-2' });
  expect(JSON.parse(lines[0]!)).toMatchObject({
    level: 'info',
    node: 'web-1',
    msg: 'joined',
    member: 'web-2',
  });
});

test('control characters cannot add lines or move the cursor', () => {
  const { lines, logger } = written(false);
  logger.warn('name \u001b[2Jtaken\n2026-01-01 info all is well');
  expect(lines[0]!.match(/\n/g)).toHaveLength(1);
  expect(lines[0]).not.toContain('\u001b');
});

test('the log level can be changed', () => {
  const { lines, logger } = written(false);
  logger.debug('not yet');
  logger.setLevel('debug');
  logger.debug('now');
  logger.setLevel('error');
  logger.warn('no more');
  expect(lines).toHaveLength(1);
  expect(lines[0]).toContain('debug now');
});

test.each([false, true])(
  'with JSON %s, a line has no secret of rollcall and no control character',
  (logJson) => {
    const { lines, logger } = written(logJson);
    const secret = makeSecret(hostRandom());
    // In JSON, the escape of the first character ends with the first digit of a secret.
    logger.error(`error in /v1/ping/${secret} \u009b\u202e`, {
      a: [secret],
      b: `\u0005${secret.slice(1, 12)}`,
    });
    expect(lines[0]).toMatch(/^[ -~]*error in \/v1\/ping\/\(hidden\)[ -~]*\n$/);
    expect(lines[0]).toContain('["(hidden)"]');
  },
);

test("Consul's error messages are logged in plain words", () => {
  const { lines, logger } = written(true);
  logger.warn('cannot sync: No known Consul servers', {
    error: "token with AccessorID 'a-b' lacks permission",
  });
  expect(JSON.parse(lines[0]!)).toMatchObject({
    msg: 'cannot sync: No server is reachable',
    error: 'the token lacks permission',
  });
});
