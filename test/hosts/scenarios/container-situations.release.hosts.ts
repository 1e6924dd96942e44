/**
 * The `container` check with real engines, in all situations of `test/checks/containers/situations.ts`. The
 * check runs in this process. With ROLLCALL_RECORD=1, the answers of the engines and of systemd replace those
 * in `test/fixtures/containers/`.
 */
import { copyFileSync, writeFileSync } from 'node:fs';
import { expect } from 'vitest';
import { hostLookup } from '../../../checks/host/dns/lookup.ts';
import { hostHttp } from '../../../checks/host/network/http.ts';
import { textOf } from '../../../checks/output-buffer.ts';
import { containerCheck } from '../../../checks/types/container.ts';
import type { HttpClient } from '../../../proto/runtime/check-host.ts';
import { hostClock } from '../../../proto/runtime/host-clock.ts';
import type { SpecOf } from '../../../proto/schema/definitions.ts';
import {
  type EngineName,
  engines,
  type Recording,
  recordingUrl,
  requestKey,
  type Situation,
  shellFunctions,
  situationChecker,
  situations,
} from '../../checks/containers/situations.ts';
import { define } from '../../checks/fakes.ts';
import { context } from '../../checks/real-host.ts';
import { run } from '../commands.ts';
import { importImage, memoryLimitsFunction } from '../engines.ts';
import { Scenario } from '../scenario.ts';

const scenario = new Scenario('container-situations');
const host = scenario.host('engines', { interfaces: { eth0: '10.20.0.11' }, hasEngines: true });

/** Recordings leave out all other fields, which are large or describe the machine. */
const recordedFields = new Set(
  `Id Name Names Created State Status ExitCode OOMKilled Error StartedAt FinishedAt Health FailingStreak Log Output End
  RestartCount Config AttachStdout Labels Healthcheck Interval Timeout StartPeriod HostConfig AutoRemove LogConfig Type
  PortBindings RestartPolicy StoppedByUser CreateCommand HealthcheckOnFailureAction Action timeNano Actor Attributes exitCode
  signal Swarm ControlAvailable Spec ServiceStatus RunningTasks DesiredTasks UpdateStatus JobStatus message ID name
  Retries`.split(/\s+/),
);

scenario.step('containers that are removed during a run cause no failure', async () => {
  await host.run(importImage);
  for (const [engine, socket] of [
    ['docker', '/run/docker.sock'],
    ['podman', '/run/podman/podman.sock'],
  ]) {
    const check = patternCheck(socket!);
    let isDone = false;
    const commands = host
      .run(`for _ in $(seq 8); do ${engine} run --rm --network=host box sh -c :; done`)
      .finally(() => {
        isDone = true;
      });
    while (!isDone) {
      const result = await check();
      expect.soft([result, ...(result.items ?? [])].filter(({ status }) => status !== 'passing')).toEqual([]);
    }
    await commands;
  }
});

scenario.step('each situation has the right status', async () => {
  copyFileSync(await run(['which', 'docker-compose']), host.pathOf('/usr/bin/docker-compose'));
  const checkers = engines.map(recordingChecker);
  for (const situation of situations) {
    const { commands = {}, restart } = situation;
    const cause = (engine: EngineName) =>
      host.run([`E=${engine}`, shellFunctions, commands.both, commands[engine]].join('\n'));
    if (restart !== undefined) await Promise.all(engines.map(cause));
    if (restart === 'reboot') await host.reboot();
    if (restart === 'power cut') await host.powerOff().then(() => host.boot());
    await Promise.all(
      engines.map(async (engine, index) => {
        if (restart === undefined) await cause(engine);
        await checkers[index]!(situation);
      }),
    );
    if (situation.isDockerStopped)
      expect(await host.run('systemctl is-active docker.socket docker.service')).toBe('active\ninactive');
  }
});

scenario.step(
  'a job that loses a child for lack of memory passes, and a job that is killed fails',
  async () => {
    await host.run(`${memoryLimitsFunction}\ndocker rm -f $(docker ps -aq); enable_memory_limits`);
    const check = patternCheck('/run/docker.sock');
    await check();
    await host.run(`
    limited() { docker run --network=host --memory=16m --memory-swap=16m --name $1 box sh -c "$2"; }
    allocate='busybox dd if=/dev/zero of=/dev/null bs=64M count=1'
    limited survivor "$allocate; sleep 1"; limited too-large "exec $allocate" || true`);
    expect((await check()).items).toMatchObject([
      { name: 'survivor', status: 'passing', output: expect.stringContaining('ran out of memory') },
      { name: 'too-large', status: 'critical' },
    ]);
  },
);

/**
 * Returns a function that runs a check of all containers at a socket of the host. Its answers are not
 * recorded.
 */
function patternCheck(socket: string) {
  const spec = define({ container: '*', interval: '1s' }).spec as SpecOf<'container'>;
  const check = containerCheck(hostHttp(hostLookup()), hostClock(), [host.pathOf(socket)], async () => '');
  const memory = new Map<string, unknown>();
  return () => check.run(spec, context({ memory }));
}

function recordingChecker(engine: EngineName) {
  const http = hostHttp(hostLookup());
  const recordings: Recording[] = [];
  const latest = new Map<string, string>();
  const record = (key: string, answer: unknown) => {
    if (latest.get(key) !== JSON.stringify(answer)) recordings.at(-1)!.answers[key] = answer;
    latest.set(key, JSON.stringify(answer));
  };
  const followed: Recording['followed'] = [];
  const followedLines = new Set<string>();
  const recorderAnswers = new Map<string, string>();
  let changedAnswers: Record<string, string> = {};
  const recordPart = async (part: Uint8Array, receive: (part: Uint8Array) => Promise<boolean>) => {
    const wallMs = Date.now();
    const readsOn = await receive(part);
    for (const line of textOf(part).split('\n')) {
      // Docker repeats its past events in each new stream.
      if (line === '' || followedLines.has(line)) continue;
      followedLines.add(line);
      followed.push({ wallMs, event: JSON.parse(line, onlyRecordedField), answers: changedAnswers });
      changedAnswers = {};
    }
    return readsOn;
  };
  const request: HttpClient['request'] = async (options) => {
    const socketPath = host.pathOf(options.socketPath!.replace(/^\/var/, ''));
    const { onBodyPart } = options;
    if (onBodyPart)
      return http.request({ ...options, socketPath, onBodyPart: (part) => recordPart(part, onBodyPart) });
    const response = await http.request({ ...options, socketPath });
    // The answer is no JSON, and the replay has its own.
    if (options.url.endsWith('/_ping')) return response;
    const lines = textOf(response.body).split('\n').filter(Boolean);
    record(requestKey(options.url), [
      response.status,
      ...lines.map((line) => JSON.parse(line, onlyRecordedField)),
    ]);
    return response;
  };
  const check = situationChecker(engine, { request }, hostClock(), async (args, { signal, stopSignal }) => {
    const key = args.join(' ');
    // The command fails late in a shutdown.
    const text = await host.run(`TZ=UTC systemctl show ${key}`).catch(() => '');
    if (signal !== stopSignal) record(key, text);
    else if (recorderAnswers.get(key) !== text) {
      recorderAnswers.set(key, text);
      changedAnswers[key] = text;
    }
    return text;
  });
  return async (situation: Situation) => {
    recordings.push({ wallMs: Date.now(), answers: {}, followed: followed.splice(0) });
    await check(situation);
    if (process.env.ROLLCALL_RECORD)
      writeFileSync(
        recordingUrl(engine),
        `${JSON.stringify(recordings).replace(/(?<=[,{])("[/-][^"]*":|"event":)/g, '\n$1')}\n`,
      );
  };
}

function onlyRecordedField(key: string, value: unknown): unknown {
  return recordedFields.has(key) || /^(\d*$|com\.docker\.)/.test(key) ? value : undefined;
}
