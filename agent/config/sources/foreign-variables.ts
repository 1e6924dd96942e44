/**
 * Warns about variables in the syntax of a shell, Docker Compose or Nagios, such as `${PD_KEY}` or
 * `$HOSTADDRESS$`. rollcall replaces only `${env:NAME}` and `${file:/path}`, and would use any other form as
 * plain text.
 */
import type { Problems } from '../problems.ts';
import { type Path, pathInFile, type SourceNode, scalarsIn } from './source-tree.ts';

/**
 * Keys whose values are free text or are given to a shell, and `templates`, where `${NAME}` is a parameter.
 */
const skippedKeys = /^(notes|text|script|handler|templates)$/i;
const nagiosMacro = /\$(?:USER\d+|ARG\d+|_?(?:HOST|SERVICE)[A-Z]+)\$/;
/**
 * `${NAME}` or `${NAME:-default}`. Names in lower case are left out, because `for_each` and notifications use
 * them.
 */
const bracedVariable = /(?<!\$)\$\{([A-Z][A-Z\d_]*)(?::?[-?][^}]*)?\}/;
const bareVariable = /^\$[A-Z][A-Z\d_]*$/;

/** Adds a warning for each value in a parsed file that has such a variable. */
export function reportForeignVariables(file: SourceNode, problems: Problems): void {
  // The paths are needed only for a warning, and most files have no dollar sign.
  if (scalarsIn(file, ({ value }) => String(value).includes('$')).length > 0) visit(file, [], false);

  function visit(node: SourceNode, path: Path, isForShell: boolean): void {
    if (node.kind === 'map') {
      for (const [key, { value }] of node.entries)
        if (!skippedKeys.test(key)) visit(value, [...path, key], false);
    } else if (node.kind === 'list') {
      // In `[sh, -c, "echo ${HOME}"]`, the shell replaces the variable.
      const hasShell = node.items.some(
        (item) => item.kind === 'scalar' && /(^|\/)(ba|da|z|k)?sh$/.test(`${item.value}`),
      );
      for (const [index, item] of node.items.entries())
        visit(item, pathInFile(item, [...path, index]), hasShell);
    } else if (typeof node.value === 'string') {
      const message = warningFor(node.value, isForShell);
      if (message !== null) problems.warning(node.at, path, message);
    }
  }
}

function warningFor(text: string, isForShell: boolean): string | null {
  const macro = nagiosMacro.exec(text)?.[0];
  if (macro !== undefined) return `${macro} is a macro of Nagios and is not replaced: write its value`;
  if (isForShell) return null;
  const name = bracedVariable.exec(text)?.[1];
  if (name !== undefined)
    return `\${${name}} is not replaced: for an environment variable, write \${env:${name}}`;
  // The value is not printed, because it may be a password that begins with a dollar sign.
  return bareVariable.test(text)
    ? `$NAME is not replaced: for an environment variable, write \${env:NAME}`
    : null;
}
