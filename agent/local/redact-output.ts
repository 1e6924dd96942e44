/**
 * Hides secrets in the output of checks: the secrets of the agent's configuration, and the credentials in the
 * check's own definition.
 */

import { cutLine } from '../../checks/output-buffer.ts';
import type { CheckType, CheckTypes } from '../../checks/types/check-type.ts';
import type { CheckSpec } from '../../proto/schema/definitions.ts';
import { type Redact, redactor } from '../../proto/secrets/redact.ts';
import {
  credentialsIn,
  credentialsInArgs,
  hostInPassword,
  possibleSecretsIn,
} from '../../proto/secrets/secrets.ts';
import { secretsInUrl } from '../../proto/secrets/shown.ts';

/**
 * Wraps the check types so that secrets are removed from their output. `secrets` is called on every run,
 * because a reload may change the secrets. After a change, `secrets` must return a new array, because arrays
 * are compared by identity.
 */
export function redactCheckOutput(checkTypes: CheckTypes, secrets: () => readonly string[]): CheckTypes {
  let redactors = new Redactors(secrets());
  const redacted = (checkType: CheckType<CheckSpec>): CheckType<CheckSpec> => ({
    run: async (spec, context) => {
      const atStart = secrets();
      if (redactors.secrets !== atStart) redactors = new Redactors(atStart);
      const known = redactors.of(spec);
      // Hide both the secrets from the start of the run and the current secrets, because a configuration
      // reload during the run may have changed them.
      const current = () =>
        secrets() === atStart ? known : redactor([...atStart, ...secrets(), ...credentialsOf(spec)]);
      const redactDuringRun: Redact = (text, cuts) => current()(text, cuts);
      const result = await checkType.run(spec, { ...context, redact: redactDuringRun });
      const redact = current();
      if (result.items !== undefined) {
        const items = result.items.map((item) => redactResult(item, redact));
        return { ...redactResult(result, redact), items };
      }
      return redactResult(result, redact);
    },
  });
  return {
    classOf: (type) => checkTypes.classOf(type),
    load: (type) => checkTypes.load(type).then(redacted),
  };
}

function redactResult<Result extends { readonly output: string }>(result: Result, redact: Redact): Result {
  const output = redact(result.output, cutLine);
  return output === result.output ? result : { ...result, output };
}

/**
 * Caches the redact function of each check, for one version of the configuration's secrets. Checks without
 * credentials of their own share one function.
 */
class Redactors {
  readonly secrets: readonly string[];
  readonly #shared: Redact;
  readonly #bySpec = new WeakMap<CheckSpec, Redact>();

  constructor(secrets: readonly string[]) {
    this.secrets = secrets;
    this.#shared = redactor(secrets);
  }

  of(spec: CheckSpec): Redact {
    return this.#bySpec.getOrInsertComputed(spec, () => {
      const own = credentialsOf(spec);
      return own.length === 0 ? this.#shared : redactor([...this.secrets, ...own]);
    });
  }
}

/**
 * Collects the credentials in a check's definition, so that they can be hidden in its output. The list of
 * secrets from the agent's configuration lacks these credentials if the check was registered through the HTTP
 * API.
 */
function credentialsOf(spec: CheckSpec): string[] {
  return [
    ...(spec.applied?.secrets ?? []),
    ...('url' in spec ? credentialsIn([['url', spec.url], ['proxy', spec.proxy], ...spec.headers]) : []),
    ...('url' in spec ? [...hostInPassword(spec.url), ...secretsInUrl(spec.url)] : []),
    ...('url' in spec ? possibleSecretsIn(spec.url, spec.headers, spec.body) : []),
    ...('credentials' in spec ? credentialsIn(Object.entries(spec.credentials)) : []),
    ...('env' in spec ? credentialsIn(Object.entries(spec.env)) : []),
    ...('args' in spec ? credentialsInArgs(spec.args) : []),
    ...('args' in spec
      ? (spec.args.join(' ').match(/https?:\/\/[^\s"']+/g) ?? []).flatMap(secretsInUrl)
      : []),
  ];
}
