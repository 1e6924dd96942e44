/** Explains why systemd has refused to start the service. The agent never ran then, so its log says nothing. */
import { execFile } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { isInSystemContainer } from '../../../checks/host/system-container.ts';
import { critical, type Finding } from '../../../proto/schema/doctor-finding.ts';

export const nestingAdvice =
  'turn on nesting (Proxmox: Options, Features, Nesting), and restart the container';
const installDropIn =
  '`sudo install -D -m 644 /usr/lib/rollcall/examples/systemd/no-mounts.conf /etc/systemd/system/rollcall.service.d/no-mounts.conf`, then `sudo systemctl daemon-reload`';
const journal = '`journalctl -u rollcall`';
const missingPathAdvice = `If ${journal} names a path that is missing, create the path, or remove it from its drop-in.`;

/** Returns a finding if systemd has refused the last start of rollcall.service, and otherwise none. */
export async function examineStart(): Promise<Finding[]> {
  const show = () =>
    promisify(execFile)('systemctl', ['show', '--property=ExecMainStatus,SubState', 'rollcall.service'], {
      timeout: 5_000,
    }).then(
      ({ stdout }) => stdout,
      () => '',
    );
  let shown = await show();
  // systemd tries again every two seconds, and shows no exit code during an attempt.
  for (let left = 3; left > 0 && /^SubState=start/m.test(shown); left--) shown = await sleep(300).then(show);
  return explainExitCode(Number(/^ExecMainStatus=(\d+)/m.exec(shown)?.[1]), isInSystemContainer());
}

/** `code` is the exit code of the service. systemd.exec(5) lists those with which systemd refuses a start. */
export function explainExitCode(code: number, isInContainer: boolean): Finding[] {
  const finding = (cause: string, advice: string) => [
    { Subject: 'service', ...critical(`systemd has refused to start rollcall.service: ${cause}.`, advice) },
  ];
  if (code === 226)
    return finding(
      'it cannot make the mounts of the sandbox (226/NAMESPACE)',
      isInContainer
        ? `A container must allow them: ${nestingAdvice}. Or do without them: ${installDropIn}. ${missingPathAdvice}`
        : missingPathAdvice,
    );
  if (code === 243)
    return finding(
      'it cannot hand over the credentials (243/CREDENTIALS)',
      `See ${journal}, and check the files of the lines LoadCredential= in \`systemctl cat rollcall\`.` +
        (isInContainer
          ? ` In a container, credentials need a mount: ${nestingAdvice}. Or move the secrets to files that the user rollcall may read, and clear LoadCredential= with \`sudo systemctl edit rollcall\`.`
          : ''),
    );
  if (!(code >= 200 && code <= 245)) return [];
  return finding(
    `a step before the start of the agent has failed with exit code ${code}`,
    `${journal} names the step. Correct its setting in \`systemctl cat rollcall\`, or the file or user that the setting names.`,
  );
}
