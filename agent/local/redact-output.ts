/** Hides secrets in the output of checks: those of the configuration, and the credentials in the definition of the check. */
import { cutLine } from '../../checks/output-buffer.ts';
import type { CheckType, CheckTypes } from '../../checks/types/check-type.ts';
import type { CheckSpec } from '../../proto/schema/definitions.ts';
import { type Redact, redactor } from '../../proto/text/redact.ts';
import { credentialsIn, credentialsInArgs } from '../../proto/text/secrets.ts';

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
      // After a reload during the run, the output may have old and new secrets.
      const atStart = [...secrets(), ...credentialsOf(spec)];
      const redact: Redact = (text, cuts) => redactor([...new Set([...atStart, ...secrets()])])(text, cuts);
      const result = await checkType.run(spec, { ...context, redact });
      return { ...result, output: redact(result.output, cutLine) };
    },
  };
}

/** Checks from the HTTP API are not in the configuration. */
function credentialsOf(spec: CheckSpec): string[] {
  return [
    ...('url' in spec ? credentialsIn([['url', spec.url], ...spec.headers]) : []),
    ...('env' in spec ? credentialsIn(Object.entries(spec.env)) : []),
    ...('args' in spec ? credentialsInArgs(spec.args) : []),
  ];
}
