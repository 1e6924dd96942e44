/** Removes secrets from the output of checks: values of `${env:…}` and `${file:…}` references, and passwords in URLs. */
import type { CheckType, CheckTypes } from '../../checks/types/check-type.ts';
import type { CheckSpec } from '../../proto/schema/definitions.ts';
import { hideUrlPasswords } from '../../proto/text/redact.ts';

/** Shorter values also occur in normal words. */
const secretLengthMin = 4;
const replacement = '(hidden)';

/** `secrets` is called for each run, because a reload may change them. */
export function redactCheckOutput(checkTypes: CheckTypes, secrets: () => readonly string[]): CheckTypes {
  return {
    classOf: (type) => checkTypes.classOf(type),
    load: async (type) => redacted(await checkTypes.load(type), secrets),
  };
}

function redacted(checkType: CheckType<CheckSpec>, secrets: () => readonly string[]): CheckType<CheckSpec> {
  return {
    run: async (spec, context) => {
      const result = await checkType.run(spec, context);
      return { ...result, output: redactText(result.output, secrets()) };
    },
  };
}

export function redactText(text: string, secrets: readonly string[]): string {
  const clean = secrets
    .filter((secret) => secret.length >= secretLengthMin)
    .flatMap((secret) => [secret, encodeURIComponent(secret)])
    .toSorted((a, b) => b.length - a.length)
    .reduce((rest, secret) => rest.replaceAll(secret, replacement), text);
  return hideUrlPasswords(clean);
}
