/** The addresses that the checks of a target test, in the form that every reader of the target may see. */

import { formatAddress } from '../../../proto/parse/address.ts';
import type { CheckSpec } from '../../../proto/schema/definitions/check-types.ts';
import { secretHider } from '../../../proto/secrets/literal-secrets.ts';
import { hideInUrl } from '../../../proto/secrets/shown.ts';
import { checksOf } from '../../leader/applied/editor-keys.ts';
import { parsedOrNull, type SourceRow } from '../../state/fsm/parsed-rows.ts';

type Addresses = ReadonlyMap<string, string>;

const none: Addresses = new Map();
/** A search reads the addresses of all targets. */
const known = new WeakMap<SourceRow, Addresses>();

/**
 * Returns the URL, host or `host:port` of each check, by the check's id. Leaves out scripts, and addresses that
 * refer to a file or variable. A URL loses its user and password, and has `(hidden)` for other secrets.
 */
export function addressesOf(row: SourceRow | undefined): Addresses {
  if (row === undefined) return none;
  if (!known.has(row)) {
    const [, sources] = checksOf(JSON.parse(row.source));
    const entries = (parsedOrNull('targets', row)?.checks ?? []).flatMap(
      ({ definition: { id, spec } }, at) => {
        // With the secrets of the other checks, an editor could add guesses and see which of them is hidden.
        const hide = secretHider(sources[at]);
        const address = addressIn(spec);
        return address === '' || /\$(\{|%7B)/.test(address) ? [] : [[id, String(hide(address))] as const];
      },
    );
    known.set(row, new Map(entries));
  }
  return known.get(row)!;
}

function addressIn(spec: CheckSpec): string {
  if (spec.type === 'http') return hideInUrl(spec.url).replace(/^\(hidden\)$|(?<=^\w+:\/\/)\(hidden\)@/, '');
  if (spec.type === 'icmp') return spec.host;
  if (spec.type === 'dns') return spec.name;
  return 'target' in spec && spec.target.host !== '' ? formatAddress(spec.target) : '';
}
