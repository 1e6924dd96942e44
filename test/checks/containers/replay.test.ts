/**
 * Replays what Docker 20.10.24, Podman 4.3.1 and systemd 252 answered in the situations of `situations.ts`.
 */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import type { HttpClient, HttpRequest } from '../../../proto/runtime/check-host.ts';
import type { Clock } from '../../../proto/runtime/host.ts';
import { hostClock } from '../../../proto/runtime/host-clock.ts';
import {
  engines,
  type Recording,
  recordingUrl,
  requestKey,
  situationChecker,
  situations,
} from './situations.ts';

test.each(engines)('the recorded answers of %s give the right status in each situation', async (engine) => {
  const recordings: Recording[] = JSON.parse(readFileSync(recordingUrl(engine), 'utf8'));
  const answers: Recording['answers'] = { '/_ping': [200] };
  const answerTo = (key: string) => answers[key] ?? expect.unreachable(`${key} was not recorded`);
  let wallMs = 0;
  const clock: Clock = {
    nowMs: () => wallMs,
    wallMs: () => wallMs,
    after: (_delayMs, run) => hostClock().after(0, run),
  };
  const headers: Record<string, string> = engine === 'podman' ? { 'libpod-api-version': '4.3.1' } : {};
  const recorderAnswers: Record<string, string> = {};
  let sendEvent: HttpRequest['onBodyPart'];
  const request: HttpClient['request'] = async ({ url, onBodyPart }) => {
    if (onBodyPart) {
      sendEvent = onBodyPart;
      return new Promise(() => {});
    }
    const [status, ...lines] = answerTo(requestKey(url)) as [number, ...unknown[]];
    const body = Buffer.from(lines.map((line) => JSON.stringify(line)).join('\n'));
    return { status, statusText: '', headers, body, certificate: null };
  };
  const check = situationChecker(engine, { request }, clock, async (args, { signal, stopSignal }) =>
    signal === stopSignal ? recorderAnswers[args.join(' ')]! : String(answerTo(args.join(' '))),
  );
  for (const [index, situation] of situations.entries()) {
    for (const line of recordings[index]!.followed) {
      wallMs = line.wallMs;
      Object.assign(recorderAnswers, line.answers);
      if (!(await sendEvent?.(Buffer.from(`${JSON.stringify(line.event)}\n`)))) sendEvent = undefined;
    }
    wallMs = recordings[index]!.wallMs;
    Object.assign(answers, recordings[index]!.answers);
    await check(situation);
  }
});
