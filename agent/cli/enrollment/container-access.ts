/**
 * Gives the user of the systemd service access to the sockets of Docker and Podman, or takes that access
 * away.
 */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';
import { promisify } from 'node:util';
import { ownPodmanSocket } from '../../../checks/types/container.ts';
import { messageOf } from '../../../proto/errors.ts';
import { Accounts } from '../backup/accounts.ts';
import { Exit, exitFailed, type Io } from '../terminal.ts';
import { serviceWith } from '../validate/as-service.ts';

export interface AccessChange {
  /** Whether the rights of the agent have changed, so that a running agent must be restarted. */
  readonly hasChanged: boolean;
  readonly paragraphs: readonly string[];
}

const podman = '/usr/bin/podman';
const podmanUnit = 'rollcall-podman';
const unitPath = `/etc/systemd/system/${podmanUnit}`;
const commandTimeoutMs = 120_000;
const risk =
  'Risk: whoever can use the socket of Docker or Podman can become root on this host. That includes every script that\n' +
  'the agent runs, and an attacker who takes over the agent.';

/**
 * Changes nothing unless this process is root and the systemd service uses `configDir`. Rejects with an
 * `Exit` if a command of the system fails.
 */
export async function setContainerAccess(
  configDir: string,
  isWanted: boolean,
  io: Io,
): Promise<AccessChange> {
  const service = process.geteuid?.() === 0 ? await serviceWith([configDir], io) : null;
  if (service === null) {
    const text = `No access to a socket was granted, because that needs root and the systemd service. Let the user of the agent\nuse the socket of Docker or Podman, for Docker through the group docker.\n${risk}\n`;
    return { hasChanged: false, paragraphs: isWanted ? [text] : [] };
  }
  return (isWanted ? grant : withdraw)(service.unit.user).catch((error: unknown) => {
    const reason = messageOf(error).trim().replaceAll('\n', ': ');
    // A repeated `--allow none` finds no earlier right in enrollment.yaml, and so would leave the access in
    // place.
    const advice = isWanted
      ? 'Repeat this command'
      : `Run \`gpasswd --delete ${service.unit.user} docker\` for Docker, or \`systemctl disable --now ${podmanUnit}.socket\` for Podman`;
    throw new Exit(
      exitFailed,
      `this host is set up, but its access to containers could not be changed (${reason}). ${advice}`,
    );
  });
}

async function grant(user: string): Promise<AccessChange> {
  const lines: string[] = [];
  let hasChanged = false;
  const hasPodman = existsSync(podman);
  const hasGroup = new Accounts().idOf('group', 'docker') !== undefined;
  if (hasGroup || !hasPodman) {
    // The packages of Docker use an existing group, so Docker may be installed later.
    if (!hasGroup) await run('groupadd', '--system', 'docker');
    // A drop-in with SupplementaryGroups would keep the agent from starting once the group is deleted.
    hasChanged = !(await isInDockerGroup(user));
    if (hasChanged) await run('gpasswd', '--add', user, 'docker');
    lines.push(`Granted: the user ${user} is in the group docker, and so can use the socket of Docker.`);
    if (!hasGroup)
      lines.push(
        'That group was created, because Docker is not installed yet. If you install Podman instead, repeat this command.',
      );
  }
  if (hasPodman) {
    hasChanged ||= !existsSync(`${unitPath}.socket`);
    for (const [suffix, text] of Object.entries(podmanUnits(user)))
      await writeFile(`${unitPath}.${suffix}`, text, { mode: 0o644 });
    await switchPodmanSocket('enable');
    lines.push(
      `Granted: the user ${user} can use Podman as root, through ${ownPodmanSocket} (${podmanUnit}.socket).`,
    );
  }
  return { hasChanged, paragraphs: [`${[...lines, risk].join('\n')}\n`] };
}

async function withdraw(user: string): Promise<AccessChange> {
  const paragraphs: string[] = [];
  if (await isInDockerGroup(user)) {
    await run('gpasswd', '--delete', user, 'docker');
    paragraphs.push(`The user ${user} was removed from the group docker.\n`);
  }
  if (existsSync(`${unitPath}.socket`)) {
    await switchPodmanSocket('disable');
    for (const suffix of ['socket', 'service']) await rm(`${unitPath}.${suffix}`, { force: true });
    paragraphs.push(`${podmanUnit}.socket was removed.\n`);
  }
  return { hasChanged: paragraphs.length > 0, paragraphs };
}

/**
 * Podman's own socket is in a folder that only root can open, and other programs expect it there. So the
 * agent gets a second socket.
 */
function podmanUnits(user: string) {
  const heading =
    '# Written by `rollcall enroll --allow containers`.\n[Unit]\nDescription=Podman API for rollcall';
  return {
    socket: `${heading}
[Socket]
ListenStream=${ownPodmanSocket}
SocketUser=${user}
SocketMode=0600
RemoveOnStop=yes
[Install]
WantedBy=sockets.target
`,
    service: `${heading}
Requires=${podmanUnit}.socket
StartLimitIntervalSec=0
[Service]
Type=exec
ExecStart=${podman} system service
Delegate=yes
KillMode=process
`,
  };
}

async function switchPodmanSocket(action: 'enable' | 'disable'): Promise<void> {
  const now = existsSync('/run/systemd/system') ? ['--now'] : [];
  await run('systemctl', action, ...now, `${podmanUnit}.socket`);
}

async function isInDockerGroup(user: string): Promise<boolean> {
  return (await run('id', '--groups', '--name', user)).split(/\s+/).includes('docker');
}

async function run(program: string, ...args: string[]): Promise<string> {
  // After a plain `su` on Debian, PATH lacks the folder of groupadd.
  const env = { PATH: '/usr/sbin:/usr/bin:/sbin:/bin' };
  return (await promisify(execFile)(program, args, { env, timeout: commandTimeoutMs })).stdout;
}
