/**
 * Resolves `${env:…}` and `${file:…}` in a check that was distributed with `rollcall apply`, in the same way
 * as in a configuration file.
 */

import { tryParseJson } from '../../../proto/parse/try-parse-json.ts';
import { referencesIn, refusalOf, rightsNeeded } from '../../../proto/schema/applied-rights.ts';
import { parseResolvedCheck } from '../../../proto/schema/definitions/applied.ts';
import type { CheckSpec } from '../../../proto/schema/definitions.ts';
import { redactor } from '../../../proto/secrets/redact.ts';
import { Problems } from '../../config/problems.ts';
import { collectSecrets, resolveRefs } from '../../config/sources/env-and-file-refs.ts';
import { fromPlain, type SourceObject, toPlain } from '../../config/sources/source-tree.ts';
import { type HostPolicy, readRegularFile } from './host-policy.ts';

/**
 * Resolves the `${…}` references in a check's JSON `source`. Returns the resulting spec and its secrets, or
 * the reason why this host refuses to run the check. `reason` completes the sentence "This applied check is
 * not run: …" and never contains the resolved values.
 */
export async function resolveCheck(
  source: string,
  policy: HostPolicy,
): Promise<{ spec: CheckSpec; secrets: readonly string[] } | { reason: string }> {
  const given = Object(tryParseJson(source));
  // Search the re-encoded JSON, because JSON escapes in `source` could hide a reference.
  const denied = refusalOf(policy, referencesIn(JSON.stringify(given)));
  if (denied !== null) return { reason: denied };
  const filled = await resolveOnThisHost(given, policy);
  if ('reason' in filled) return filled;
  const { value, secrets } = filled;
  const parsed = parseResolvedCheck(value);
  if (!parsed.ok) {
    const { path, message } = parsed.errors[0]!;
    return { reason: redactor(secrets)(`with the values of this host, ${path.join('.')} ${message}`) };
  }
  const { spec } = parsed.definition;
  const reason = refusalOf(policy, rightsNeeded(spec, ''));
  return reason === null ? { spec, secrets } : { reason };
}

/**
 * Resolves the references in an applied definition. The caller must have checked that this host allows them.
 */
export async function resolveOnThisHost(
  given: object,
  { read = readRegularFile }: Pick<HostPolicy, 'read'> = {},
): Promise<{ value: unknown; secrets: readonly string[] } | { reason: string }> {
  const problems = new Problems();
  const tree = fromPlain(given, { file: '', line: 0, column: 0 }) as SourceObject;
  const options = { env: process.env, read, complete: true };
  const filled = await resolveRefs(tree, () => true, options, problems);
  const [problem] = problems.sorted([]);
  if (problem !== undefined) return { reason: problem.message };
  return { value: toPlain(filled), secrets: collectSecrets(filled) };
}
