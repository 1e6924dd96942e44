/** Finds commands that do not run as their author meant. The messages quote no value, which may be a secret. */
import type { SpecOf } from './check-types.ts';
import type { Path } from './problem.ts';

export interface Mistake {
  readonly key: string | Path;
  readonly message: string;
  /** Set if the check could pass for ever, and its author can say what was meant. See `DefinitionProblem`. */
  readonly isRefused?: boolean;
  readonly isAboutSilence?: true;
}

const shell = /(?:^|\/)(?:a|ba|da|k|z)?sh$/;
/** Programs that start the rest of their arguments unchanged. */
const wrapper = /(?:^|\/)(?:sudo|env|timeout|nice|ionice|nohup|flock|runuser|docker|podman|kubectl)$/;
/** Programs that give their arguments to a shell or interpreter, which expands them. */
const expander = /(?:^|\/)(?:(?:a|ba|c|da|fi|k|z|pw)?sh|ssh|su|runuser|check_by_ssh|perl|php|ruby|g?awk)$/;
/** Programs that expand nothing, and can succeed because a path does not exist. */
const fileTest = /(?:^|\/)(?:test|\[)$/;
const usesParameters =
  /\$\{?[\d@*#!]|\b(?:getopts|source|BASH_ARGV)\b|(?:^|[\s;&])\.\s|\bfor\s+\w+\s*(?:[;\n]|do\b)/;
const inheritedVariable = /\$\{?(PATH|HOME|USER|LOGNAME|SHELL|TZ|TMPDIR|PWD|HOSTNAME)\b/;
const homeFolder = /(?:^|[:=])~[a-z]*\//;
const endsWithTee = /(?<!\|)\|&? *tee\b(?:[^|;&\n]|>&)*\n?$/;

/** Whether the search that decides the check is only an argument of the first program. */
export function hasUnreadPipe(args: readonly string[]): boolean {
  const isPipe = (arg: string, at: number) => arg === '|' && /(?:grep|jq|awk)$/.test(args[at + 1] ?? '');
  const at = args.findIndex(isPipe);
  return at !== -1 && !args.slice(0, at).some((arg) => expander.test(arg));
}

/** Returns the index of the command of `sh -c` in `args`, or -1. */
export function shellCommandIndex(args: readonly string[]): number {
  const start = args.findIndex((arg) => shell.test(arg));
  if (start === -1 || (start > 0 && !wrapper.test(args[0]!))) return -1;
  const isOption = (at: number) => /^[-+][\w-]+$/.test(args[at]!) || /^[-+]\w*o$/i.test(args[at - 1]!);
  const index = args.findIndex((_, at) => at > start && !isOption(at));
  return index !== -1 && args.slice(start, index).some((arg) => /^-[a-z]*c[a-z]*$/i.test(arg)) ? index : -1;
}

export function commandMistake(spec: SpecOf<'script' | 'docker'>): Mistake | null {
  const { args } = spec;
  const index = shellCommandIndex(args);
  const rest = index === -1 ? [] : args.slice(index + 1);
  // The first word after the command only names the shell in its messages.
  const isName = rest.length === 1 && (shell.test(rest[0]!) || /^(?:_|--)$/.test(rest[0]!));
  if (rest.length > 0 && !isName && !usesParameters.test(args[index]!)) {
    const message =
      'is ignored, because the shell runs only the item before it: put the whole command in quotes';
    return { key: ['args', index + 1], message, isRefused: true };
  }
  if (index !== -1 && endsWithTee.test(args[index]!) && !args.some((arg) => /pipefail/.test(arg))) {
    const message =
      'ends with tee, whose exit code hides every failure: use [bash, -o, pipefail, -c, "COMMAND"]';
    return { key: ['args', index], message };
  }
  for (const [name, value] of Object.entries(spec.type === 'script' ? spec.env : {})) {
    const extendsItself = /PATH$/.test(name) && value.replaceAll('${', '$').includes(`$${name}`);
    const variable = extendsItself ? name : inheritedVariable.exec(value)?.[1];
    const mistake = unexpanded(value, variable);
    // In any other variable, the text may be a password, or a command for later.
    if (mistake) return { key: ['env', name], message: mistake, isRefused: /PATH$/.test(name) };
  }
  if (index === -1 && args.some((arg) => expander.test(arg))) return null;
  const isFileTest = fileTest.test(args[0] ?? '');
  for (const [at, arg] of args.entries()) {
    const message =
      (at !== index && unexpanded(arg, inheritedVariable.exec(arg)?.[1])) ||
      (isFileTest &&
        /\/.*\*|\$[(A-Za-z_]/.test(arg) &&
        'is not expanded, because no shell reads it: use [sh, -c, "COMMAND"]');
    if (message) return { key: ['args', at], message, isRefused: isFileTest };
  }
  return null;
}

function unexpanded(text: string, variable: string | undefined): string {
  if (variable)
    return `$${variable} is not replaced, because no shell reads it: write its value, or \${env:${variable}}`;
  return homeFolder.test(text) ? '~ is not replaced, because no shell reads it: write the whole path' : '';
}
