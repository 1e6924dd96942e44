/**
 * Hides secrets in the output of checks: the secrets of the agent's configuration, and the credentials in the
 * check's own definition.
 */

import { cutLine } from '../../checks/output-buffer.ts';
import type { CheckType, CheckTypes } from '../../checks/types/check-type.ts';
import type { CheckSpec, SpecOf } from '../../proto/schema/definitions.ts';
import { type Redact, redactor } from '../../proto/secrets/redact.ts';
import { hidden } from '../../proto/secrets/secrecy.ts';
import {
  credentialsIn,
  hostInPassword,
  secretsInCheck,
  secretsInTrace,
} from '../../proto/secrets/secrets.ts';
import { hideInSetting } from '../../proto/secrets/shown.ts';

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
      const traced = 'args' in spec ? secretsInTrace(result.output) : [];
      const redact =
        traced.length === 0
          ? current()
          : redactor([...atStart, ...secrets(), ...credentialsOf(spec), ...traced]);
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
    ...('url' in spec ? secretsOfRequest(spec) : []),
    ...('credentials' in spec ? credentialsIn(Object.entries(spec.credentials)) : []),
    ...('env' in spec ? secretsInCheck({ env: spec.env }) : []),
    ...('args' in spec ? secretsInCheck({ args: spec.args }) : []),
  ];
}

function secretsOfRequest({ url, proxy, headers, body }: SpecOf<'http'>): string[] {
  // A body of unknown form may be a password. A short one would occur by chance in a response.
  const isBodyOpaque = body.length >= 8 && hideInSetting('body', body) === hidden;
  // The output must still say which host has failed.
  const origin = URL.parse(url)?.origin ?? '';
  const inUrl = secretsInCheck({ http: url }).filter((secret) => !origin.includes(secret.toLowerCase()));
  return [
    ...inUrl,
    ...hostInPassword(url),
    ...credentialsIn(Object.entries({ url, proxy })),
    ...headers.flatMap(([name, value]) => secretsInCheck({ header: { [name]: value } })),
    ...secretsInCheck({ body }),
    ...(isBodyOpaque ? [body] : []),
  ];
}
