/**
 * Runs a program for each notification, with JSON on standard input. Exit code 0 means delivered.
 *
 * The program inherits only a few variables, because the agent's environment may contain secrets.
 */
import { durationText } from '../../../../proto/time/duration.ts';
import type { DeliveryResult, Notification } from '../../notification.ts';
import { toJson } from './common/notification-json.ts';
import { oneLine } from './common/one-line.ts';
import { timeoutMsOf } from './common/settings.ts';
import type { MakeReceiver } from './host.ts';

export const killAfterMs = 2_000;
/**
 * Maximum number of bytes that are read from the program's output. Error messages show far less, but a secret
 * in the output can only be recognized and hidden if it was read completely.
 */
const outputBytesMax = 65_536;
const defaultPath = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
/**
 * The only environment variables that the program inherits from the agent. Other variables may contain
 * secrets.
 */
const inheritedVariables = ['PATH', 'HOME', 'USER', 'LOGNAME', 'LANG', 'TZ', 'TMPDIR'];

export const exec: MakeReceiver<'exec'> = (config, ports) => ({
  async send(notification, signal): Promise<DeliveryResult> {
    const timeoutMs = timeoutMsOf(config);
    const result = await ports.spawner.run({
      argv: config.args,
      env: { ...environment(ports.environment), ...variables(notification), ...config.env },
      input: `${JSON.stringify(toJson(notification))}\n`,
      timeoutMs,
      killAfterMs,
      outputBytesMax,
      signal,
    });
    if (result.exitCode === 0 && !result.timedOut) return { kind: 'delivered', detail: 'exit code 0' };
    const output = oneLine(ports.redact(new TextDecoder().decode(result.output)));
    const reason = `${config.args[0]} ${failure(result, timeoutMs)}`;
    return { kind: 'retry', reason: output === '' ? reason : `${reason}: ${output}` };
  },
});

export function failure(
  {
    startError,
    timedOut,
    exitCode,
    signal,
  }: { startError?: string; timedOut: boolean; exitCode: number | null; signal: string | null },
  timeoutMs: number,
): string {
  if (startError === 'ENOENT') return 'does not exist';
  if (startError !== undefined) return `could not be started (${startError})`;
  if (timedOut) return `was stopped after ${durationText(timeoutMs, 'exact')}`;
  return exitCode === null ? `was killed by ${signal}` : `exited with code ${exitCode}`;
}

export function environment(
  all: Readonly<Record<string, string | undefined>>,
  further: readonly string[] = [],
): Record<string, string> {
  const env: Record<string, string> = { PATH: defaultPath };
  for (const name of [...inheritedVariables, ...further]) {
    const value = all[name];
    if (value !== undefined) env[name] = value;
  }
  return env;
}

/**
 * Returns the main fields of the notification as environment variables, for scripts that do not parse the
 * JSON.
 */
function variables(notification: Notification): Record<string, string> {
  const [first] = notification.alerts;
  const values = {
    ROLLCALL_KEY: notification.key,
    ROLLCALL_INCIDENT: notification.incident,
    ROLLCALL_KIND: notification.kind,
    ROLLCALL_SEVERITY: notification.severity,
    ROLLCALL_TITLE: notification.title,
    ROLLCALL_URL: notification.url,
    ROLLCALL_TOTAL: String(notification.total),
    ROLLCALL_NODE: first?.node ?? '',
    ROLLCALL_SERVICE: first?.service || first?.serviceName || '',
    ROLLCALL_CHECK: first?.check ?? '',
  };
  // Check output may contain a NUL character, and a program cannot be started with a NUL in its environment.
  return Object.fromEntries(
    Object.entries(values).map(([name, value]) => [name, value.replaceAll('\0', '')]),
  );
}
