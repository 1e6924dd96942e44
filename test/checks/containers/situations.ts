/**
 * Situations of Docker and Podman, with the right status of each container.
 * `container-situations.release.hosts.ts` causes them with the real engines, and `replay.test.ts` replays the
 * answers that were recorded there. Compose itself runs the project `blog`. For `shop`, the commands set the
 * labels of Compose, so that a check can run in the middle of a replacement.
 */
import { expect } from 'vitest';
import type { ShowProperties } from '../../../checks/containers/engine-service.ts';
import { containerCheck } from '../../../checks/types/container.ts';
import type { CheckMemory, HttpClient } from '../../../proto/runtime/check-host.ts';
import type { Clock } from '../../../proto/runtime/host.ts';
import type { SpecOf } from '../../../proto/schema/definitions.ts';
import { define } from '../fakes.ts';
import { context } from '../real-host.ts';

export const engines = ['docker', 'podman'] as const;
export type EngineName = (typeof engines)[number];
const sockets = { docker: '/var/run/docker.sock', podman: '/run/podman/podman.sock' };
type ByEngine<Value> = Partial<Record<EngineName | 'both', Value>>;

export interface Situation {
  readonly title: string;
  /** Bash commands, which can use `shellFunctions`. `$E` is the engine. */
  readonly commands?: ByEngine<string>;
  /** Happens to the host after the commands. */
  readonly restart?: 'reboot' | 'power cut';
  /**
   * Items of the pattern that begin to fail or fail differently, with a part of their output. Null ends a
   * failure.
   */
  readonly failing?: ByEngine<Record<string, string | null>>;
  /** The status of a new check that names the container. */
  readonly named?: Record<string, string>;
  readonly isDockerStopped?: boolean;
}

export const shellFunctions = `
start() { $E run -d --network=host --name "$@" box serve; }
await() { until [[ $($E inspect --format "{{.State.$2}}" $1) = $3 ]]; do sleep 0.2; done; }
signal() { kill -$2 $($E inspect --format '{{.State.Pid}}' $1); await $1 Status exited; }
compose() { for label in project=shop service=$1 container-number=$2 oneoff=\${3:-False}; do echo --label=com.docker.compose.$label; done; }
probed() { start "$@" --health-interval=4s --health-timeout=5s --health-retries=1 \\
  --health-cmd='[ ! -e /hang ] || sleep 9999; [ ! -e /sick ] || { echo no database; exit 1; }'; }
service() { docker service create --detach --no-resolve-image --network=host --restart-delay=1s --name "$@"; }
discard_events() { for _ in $(seq 260); do echo 'url=http://docker/images/box/tag?repo=copy'; done | curl -fsS -X POST --unix-socket /run/docker.sock -K -; }
blog() { docker-compose --project-name blog --file - "$@" <<END
x-box: &box {image: box, command: serve, network_mode: host, environment: [VERSION=$VERSION]}
services:
  db: {<<: *box, healthcheck: {test: "[ $VERSION = 1 -o -e /ready ]", interval: 1s, retries: 1}}
  web: {<<: *box, depends_on: {db: {condition: service_healthy}}}
END
}
tasks() { until [ $(docker ps -aq --filter name=$1 --filter status=$2 | wc -l) -ge $3 ]; do sleep 0.5; done; }
`;

const afterRestart = 'is not running after a restart';

export const situations: readonly Situation[] = [
  {
    title: 'an exit from before the first run fails only with a restart policy or a named check',
    commands: {
      both: `$E run --network=host --name old box sh -c 'exit 2' || true
        $E run -d --network=host --name retried --restart=on-failure:1 box sh -c 'exit 2'
        for name in plain job crash stopped killed; do start $name; done
        start always --restart=always; start unless --restart=unless-stopped
        start shop-web-1 $(compose web 1); start shop-api-1 $(compose api 1); start shop-api-2 $(compose api 2)
        probed sick; probed fine; await sick Health.Status healthy; await fine Health.Status healthy`,
      docker: `docker swarm init --advertise-addr 127.0.0.1; service once box serve; tasks once running 1
        VERSION=1 blog up --detach`,
      podman: `probed hangs; probed ended --health-on-failure=kill; probed restarted --health-on-failure=restart
        await hangs Health.Status healthy`,
    },
    failing: { both: { retried: 'exited with code 2' } },
    named: { old: 'critical', 'shop-web': 'passing' },
  },
  {
    title: 'a crash fails, but a stop, a finished job, a command and a replacement do not',
    commands: {
      both: `$E create --name 0123456789ab_shop-web-1 $(compose web 1) box serve
        $E stop shop-web-1; $E rm shop-web-1 retried; $E rename 0123456789ab_shop-web-1 shop-web-1
        signal job TERM; signal crash USR1; signal shop-api-1 USR1; signal shop-api-2 USR1
        $E stop stopped; $E kill --signal TERM killed
        $E run --network=host box sh -c 'exit 1' || true
        $E run --network=host --name shop-init-run-1 $(compose init 1 True) box sh -c 'exit 1' || true
        $E exec sick touch /sick; await sick Health.Status unhealthy; $E pause fine`,
      docker: `signal $(docker ps -q --filter name=once) USR1; tasks once running 1
        VERSION=1 blog run -T --no-deps web sh -c 'exit 1' || true`,
      podman: `podman exec hangs touch /hang; podman exec ended touch /sick; podman exec restarted touch /sick
        start looping --health-on-failure=restart --health-interval=disable --health-retries=1 --health-cmd='exit 1'
        for _ in 1 2 3; do podman healthcheck run looping || true; done
        await ended Status exited; await restarted Status exited`,
    },
    failing: {
      both: {
        retried: null,
        crash: 'code 3',
        'shop-api': 'shop-api-2 exited',
        sick: 'unhealthy: no database',
      },
      podman: {
        ended: 'because it was unhealthy: no database',
        restarted: 'because it was unhealthy',
        looping: 'has not become healthy',
      },
    },
    named: { job: 'critical', stopped: 'passing', killed: 'passing', 'shop-web-1': 'passing' },
  },
  {
    title: 'a pause neither ends a problem nor causes one',
    commands: { both: '$E pause sick; $E start crash shop-api-1; $E unpause fine' },
    failing: { both: { crash: null, sick: 'is paused' } },
  },
  {
    title: 'a replacement that never starts, a probe that hangs and a crash loop in Swarm fail',
    commands: {
      both: '$E unpause sick; $E rm -f fine crash shop-api-1 shop-api-2',
      docker: `VERSION=2 blog up --detach || docker exec blog-db-1 touch /ready
        service loop --restart-max-attempts=2 box sh -c 'sleep 1; exit 1'; sleep 60; tasks loop exited 3`,
      podman: 'sleep 60',
    },
    failing: {
      both: { 'shop-api': null, 'shop-web': 'has not been started', sick: 'is unhealthy' },
      docker: { loop: 'keeps restarting', 'blog-web': 'has not been started' },
      podman: { hangs: 'health check hangs' },
    },
    named: { 'shop-web-1': 'critical' },
  },
  {
    title: 'a removal ends a problem',
    commands: {
      both: '$E rm shop-web-1; start late-job',
      docker: `blog down; docker service rm once loop; while docker ps -a | grep -E "once|loop"; do sleep 0.5; done
        docker swarm leave --force; start late-stop; docker run -d --network=host --name busy-stop box sleep 9999
        for name in reloaded reloaded-exit; do start $name --restart=unless-stopped; done`,
      podman: 'podman rm -f hangs ended restarted looping',
    },
    failing: {
      both: {
        'shop-web': null,
        'blog-web': null,
        loop: null,
        hangs: null,
        ended: null,
        restarted: null,
        looping: null,
      },
    },
  },
  {
    title: 'a stop and an exit after a reload are told apart when Docker has discarded their events',
    commands: {
      docker: `docker stop --time 0 busy-stop; docker kill --signal HUP reloaded reloaded-exit
        signal reloaded-exit TERM; discard_events`,
    },
    failing: { docker: { 'reloaded-exit': 'exited with code 0$' } },
  },
  {
    title: 'what does not come back after a reboot fails, unless it was stopped or has finished just before',
    // The events of Podman pass through the journal, which delays them by a quarter of a second.
    commands: { both: 'signal late-job TERM', docker: 'docker stop late-stop', podman: 'sleep 1' },
    restart: 'reboot',
    failing: {
      both: { plain: afterRestart, sick: afterRestart },
      docker: { reloaded: afterRestart },
      podman: { unless: afterRestart },
    },
    named: { plain: 'critical', always: 'passing' },
  },
  {
    title: 'a start or a removal ends the problem',
    commands: { both: '$E start plain unless; $E rm sick' },
    failing: { both: { plain: null, unless: null, sick: null } },
  },
  {
    title: 'what does not come back after a power cut fails',
    restart: 'power cut',
    failing: { both: { plain: afterRestart }, podman: { unless: afterRestart } },
  },
  {
    title: 'a container with a restart policy can be stopped',
    commands: { both: '$E start plain unless; $E stop always' },
    failing: { both: { plain: null, unless: null } },
  },
  {
    title: 'the check does not start Docker',
    commands: { docker: 'systemctl stop docker' },
    isDockerStopped: true,
  },
  {
    title: 'what does not come back after a restart of Docker fails',
    commands: { docker: 'systemctl start docker' },
    failing: { docker: { plain: afterRestart } },
  },
];

/** What was recorded in one situation. `answers` has only those that differ from the earlier situations. */
export interface Recording {
  readonly wallMs: number;
  readonly answers: Record<string, unknown>;
  /**
   * The lines of the event stream since the previous situation. `answers` has the changed answers of systemd
   * to the recorder.
   */
  readonly followed: Array<{
    readonly wallMs: number;
    readonly event: unknown;
    readonly answers: Record<string, string>;
  }>;
}

export const recordingUrl = (engine: EngineName) =>
  new URL(`../../fixtures/containers/${engine}.json`, import.meta.url);

/**
 * Identifies a request in a recording. The API version and the times in a request for events differ in a
 * replay, and are left out.
 */
export function requestKey(url: string): string {
  const { pathname, searchParams } = new URL(url.replace(/\/v1\.\d+\//, '/'));
  const filters = searchParams.get('filters');
  return filters === null ? pathname : `${pathname}/${JSON.parse(filters).container[0]}`;
}

/**
 * Returns a function that runs the checks and compares their results. Call it for each situation in order.
 */
export function situationChecker(engine: EngineName, http: HttpClient, clock: Clock, show: ShowProperties) {
  let memory: CheckMemory = new Map();
  let stopping = new AbortController();
  const failing: Record<string, string | null> = {};
  // Each run has a new check type, so the results also hold if the agent restarts between any two situations.
  const run = (container: string, memory: CheckMemory, stopSignal?: AbortSignal) => {
    const spec = define({ container, interval: '30s' }).spec as SpecOf<'container'>;
    return containerCheck(http, clock, [sockets[engine]], show).run(spec, context({ memory, stopSignal }));
  };
  return async (situation: Situation) => {
    const title = `${engine}: ${situation.title}`;
    stopping.abort();
    stopping = new AbortController();
    memory = new Map(JSON.parse(JSON.stringify([...memory])));
    const result = await run('*', memory, situation === situations.at(-1) ? undefined : stopping.signal);
    if (engine === 'docker' && situation.isDockerStopped) {
      expect
        .soft(result, title)
        .toEqual({ status: 'warning', output: expect.stringContaining('docker.service was stopped') });
      return;
    }
    Object.assign(failing, situation.failing?.both, situation.failing?.[engine]);
    const expected = Object.entries(failing).flatMap(([name, text]) =>
      text === null ? [] : [[name, expect.stringMatching(new RegExp(`^critical: .*${text}`, 's'))]],
    );
    const found = (result.items ?? []).flatMap(({ name, status, output }) =>
      status === 'passing' ? [] : [[name, `${status}: ${output}`]],
    );
    expect.soft(result.output, title).toMatch(/^Watching/);
    expect.soft(Object.fromEntries(found), title).toEqual(Object.fromEntries(expected));
    for (const [name, status] of Object.entries(situation.named ?? {}))
      expect.soft((await run(name, new Map())).status, `${title}: ${name}`).toBe(status);
  };
}
