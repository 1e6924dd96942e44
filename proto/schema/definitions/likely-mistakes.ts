/** Finds settings of a check that are valid, but that hardly do what their author wants. */
import { hasUnencodedPassword } from '../../secrets/unencoded-password.ts';
import type { CheckSpec, SpecOf } from './check-types.ts';
import { commandMistake, hasUnreadPipe, type Mistake } from './command-mistakes.ts';
import { looksLikeExpression } from './expressions.ts';
import type { HttpAssertion } from './http-assertion.ts';

const unencodedPassword =
  'has an @ after the host. In a password, write @ as %40, / as %2F, ? as %3F and # as %23. In a path, write @ as %40';

/**
 * A threshold up to this percentage was probably meant as free space, as with `check_disk -c 10%` of Nagios.
 */
const freePercentMax = 30;
/** How JavaScript and Perl write a regular expression, as in `/ok/i`. */
const betweenSlashes = /^\/(?:[^/\\]|\\.)+\/[gims]{0,4}$/;
const shellOperator = /^(\||\|\||&&|2?>>?|2>&1)$/;

/** The keys of a definition that its spec does not show. */
interface Written {
  readonly method?: string | undefined;
  readonly allow_silence?: boolean | undefined;
}

/** Returns null if nothing looks wrong. */
export function likelyMistake(spec: CheckSpec, written: Written): Mistake | null {
  if (spec.type === 'tcp' || spec.type === 'udp') return dialogueMistake(spec, written);
  if (spec.type === 'http' && spec.body !== '' && spec.method.toUpperCase() === 'GET') {
    const message = 'is sent with the GET request: to search the response, use assert.body';
    if (written.method) return { key: 'body', message };
    return { key: 'body', message: `${message}. To send it, set method`, isRefused: true };
  }
  if (spec.type === 'http' && hasUnencodedPassword(spec.url))
    return { key: 'http', message: unencodedPassword };
  if (spec.type === 'http' && spec.assertion) return assertionMistake(spec.assertion, spec.method);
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

function assertionMistake(assertion: HttpAssertion, method: string): Mistake | null {
  const { bodyContains, bodyLacks, bodyIsOneOf, bodyIsNoneOf, bodyPatterns, json } = assertion;
  const { wanted = [], unwanted = [] } = assertion.bodyExpressions ?? {};
  const ofBody = [bodyContains, bodyLacks, bodyIsOneOf, bodyIsNoneOf, bodyPatterns, json, wanted, unwanted];
  if (method.toUpperCase() === 'HEAD' && ofBody.some((list) => list.length > 0)) {
    const message = 'is HEAD, which gets no body for assert to look at: use GET';
    return { key: 'method', message, isRefused: true };
  }
  const empty = assertion.statuses?.find(({ from, to }) => from > to);
  if (empty !== undefined) {
    const message = `has the range ${empty.from}-${empty.to}, in which no status lies: write ${empty.to}-${empty.from}`;
    return { key: ['assert', 'status'], message, isRefused: true };
  }
  if (bodyLacks.some(looksLikeExpression)) {
    const message = 'looks like a regular expression, but is searched for as plain text: use body_not_regex';
    return { key: ['assert', 'body_not'], message };
  }
  const message =
    'has slashes around it, which are searched for too: write (?i)ok instead of /ok/i. If you mean the slashes, write \\/';
  if (unwanted.some((each) => betweenSlashes.test(each)))
    return { key: ['assert', 'body_not_regex'], message };
  // `/cart/` may well be a path. If it is not, this check fails and shows the mistake.
  if (wanted.some((each) => betweenSlashes.test(each) && !each.endsWith('/')))
    return { key: ['assert', 'body_regex'], message };
  return null;
}

function dialogueMistake(
  { type, send = '', expect }: SpecOf<'tcp' | 'udp'>,
  written: Written,
): Mistake | null {
  if (type === 'udp' && expect === undefined && !written.allow_silence) {
    const message =
      'passes without an answer, and so also while the host is down: add send and expect, or allow_silence: true if no answer is fine';
    return { key: 'udp', message, isRefused: true, isAboutSilence: true };
  }
  if (/\\[rn]/.test(send) && !/[\r\n]|\\x0[ad]/i.test(send))
    return {
      key: 'send',
      message: 'has \\r or \\n, which YAML turns into a line break only in double quotes',
    };
  if (expect !== undefined && written.allow_silence)
    return { key: 'allow_silence', message: 'has no effect with expect: the check fails without an answer' };
  if (type === 'tcp' && send !== '' && expect === undefined)
    return { key: 'send', message: 'is sent, but the check passes whatever the answer is: add expect' };
  return null;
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
