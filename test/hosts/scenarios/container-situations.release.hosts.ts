/**
 * The `container` check with real engines, in all situations of `test/checks/containers/situations.ts`. The check runs in this
 * process. With ROLLCALL_RECORD=1, the answers of the engines and of systemd replace those in `test/fixtures/containers/`.
 */
import { writeFileSync } from 'node:fs';
import { expect } from 'vitest';
import { hostLookup } from '../../../checks/host/dns/lookup.ts';
import { hostHttp } from '../../../checks/host/network/http.ts';
import { textOf } from '../../../checks/output-buffer.ts';
import type { HttpClient } from '../../../proto/check-host.ts';
import { hostClock } from '../../../proto/host-clock.ts';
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
import { importImage } from '../engines.ts';
import { Scenario } from '../scenario.ts';

const scenario = new Scenario('container-situations');
const host = scenario.host('engines', { interfaces: { eth0: '10.20.0.11' }, hasEngines: true });

/** Recordings leave out all other fields, which are large or describe the machine. */
const recordedFields = new Set(
  `Id Name Names Created State Status ExitCode OOMKilled Error StartedAt FinishedAt Health FailingStreak Log Output End
  RestartCount Config AttachStdout Labels Healthcheck Interval Timeout StartPeriod HostConfig AutoRemove LogConfig Type
  PortBindings RestartPolicy StoppedByUser CreateCommand HealthcheckOnFailureAction Action timeNano Actor Attributes exitCode
  signal Swarm ControlAvailable Spec ServiceStatus RunningTasks DesiredTasks UpdateStatus JobStatus message`.split(
    /\s+/,
  ),
);

scenario.step('each situation has the right status', async () => {
  await host.run(importImage);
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

function recordingChecker(engine: EngineName) {
  const http = hostHttp(hostLookup());
  const recordings: Recording[] = [];
  const latest = new Map<string, string>();
  const record = (key: string, answer: unknown) => {
    if (latest.get(key) !== JSON.stringify(answer)) recordings.at(-1)!.answers[key] = answer;
    latest.set(key, JSON.stringify(answer));
  };
  const request: HttpClient['request'] = async (options) => {
    const socketPath = host.pathOf(options.socketPath!.replace(/^\/var/, ''));
    const response = await http.request({ ...options, socketPath });
    const lines = textOf(response.body).split('\n').filter(Boolean);
    record(requestKey(options.url), [
      response.status,
      ...lines.map((line) => JSON.parse(line, onlyRecordedField)),
    ]);
    return response;
  };
  const check = situationChecker(engine, { request }, hostClock(), async (args) => {
    const text = await host.run(`TZ=UTC systemctl show ${args.join(' ')}`);
    record(args.join(' '), text);
    return text;
  });
  return async (situation: Situation) => {
    recordings.push({ wallMs: Date.now(), answers: {} });
    await check(situation);
    if (process.env.ROLLCALL_RECORD)
      writeFileSync(
        recordingUrl(engine),
        `${JSON.stringify(recordings).replace(/(?<=[,{])("[/-][^"]*":)/g, '\n$1')}\n`,
      );
  };
}

function onlyRecordedField(key: string, value: unknown): unknown {
  return recordedFields.has(key) || /^(\d*$|com\.docker\.)/.test(key) ? value : undefined;
}
