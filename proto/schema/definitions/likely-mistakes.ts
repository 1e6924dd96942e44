/** Finds settings of a check that are valid, but that hardly do what their author wants. */
import { hasUnencodedPassword } from '../../secrets/unencoded-password.ts';
import type { CheckSpec } from './check-types.ts';
import { commandMistake, hasUnreadPipe, type Mistake } from './command-mistakes.ts';

const unencodedPassword =
  'has an @ after the host. In a password, write @ as %40, / as %2F, ? as %3F and # as %23. In a path, write @ as %40';

/**
 * A threshold up to this percentage was probably meant as free space, as with `check_disk -c 10%` of Nagios.
 */
const freePercentMax = 30;
const shellOperator = /^(\||\|\||&&|2?>>?|2>&1)$/;

/** Returns null if nothing looks wrong. `hasMethod` tells whether the definition has the key `method`. */
export function likelyMistake(spec: CheckSpec, hasMethod: boolean): Mistake | null {
  if (spec.type === 'http' && spec.body !== '' && spec.method.toUpperCase() === 'GET') {
    const message = 'is sent with the GET request: to search the response, use assert.body';
    if (hasMethod) return { key: 'body', message };
    return { key: 'body', message: `${message}. To send it, set method`, isRefused: true };
  }
  if (spec.type === 'http' && hasUnencodedPassword(spec.url))
    return { key: 'http', message: unencodedPassword };
  if (spec.type === 'disk' || spec.type === 'memory') {
    const key = spec.criticalPercent <= freePercentMax ? 'critical' : 'warning';
    const percent = spec[`${key}Percent`];
    if (percent > freePercentMax) return null;
    return {
      key,
      message: `is reached when ${percent} % is used: for "less than ${percent} % free", write ${100 - percent}%`,
    };
  }
  if (spec.type !== 'script' && spec.type !== 'docker') return null;
  const ofCommand = commandMistake(spec);
  if (ofCommand !== null) return ofCommand;
  const [program = '', script = ''] = spec.args;
  if (isCommandLine(program) || spec.args.some((arg) => shellOperator.test(arg))) {
    const message = `looks like a command line, but no shell reads it: ${argsAdvice}`;
    return { key: 'args', message, isRefused: hasUnreadPipe(spec.args) };
  }
  // Scripts are never stored in `/`, so a check with a relative path would always be critical.
  const relative = /^[^/$]+\//.test(program) ? program : /^\.\.?\//.test(script) ? script : undefined;
  if (spec.type !== 'script' || spec.cwd !== '/' || relative === undefined) return null;
  return { key: 'args', message: `${relative} is relative to /: use the absolute path, or set cwd` };
}

/** How to write `args`, for someone who has written a whole command line. */
export const argsAdvice = 'write one item for each word, as in [check_load, -w, "5"], or [sh, -c, "COMMAND"]';

/**
 * Whether a program's name includes its arguments. A space in a folder, as in `/opt/My App/check`, does not
 * count.
 */
function isCommandLine(program: string): boolean {
  const [, ...others] = program.trim().split(/\s+/);
  return (
    others.length > 0 &&
    !(
      program.startsWith('/') &&
      /^[^/:]+\//.test(others.at(-1)!) &&
      !others.some((word) => /^[-/]/.test(word))
    )
  );
}
