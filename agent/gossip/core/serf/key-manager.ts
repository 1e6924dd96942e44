/** Runs a key operation on all members by a query (Serf: `keymanager.go`) and collects their responses. */

import type { KeyReport, KeyringOperation } from '../../../../proto/gossip/keyring-operations.ts';
import { decodeSerf, encodeSerf } from '../../../../proto/gossip/serf/serf-codec.ts';
import type { Members } from '../members/member-table.ts';
import { keyQueryName } from './internal-queries.ts';
import type { Serf } from './serf.ts';

/**
 * Sends the key query and passes the combined responses to `onDone`. `key` is empty for `list`. Throws the
 * same errors as `Serf.query`.
 */
export function queryAllKeys(
  { members, serf }: { readonly members: Members; readonly serf: Serf },
  operation: KeyringOperation,
  key: Uint8Array,
  onDone: (report: KeyReport) => void,
): void {
  const expected = [...members.order]
    .filter((number) => members.isReachable(number))
    .map((number) => members.record(number).name);
  const responded = new Set<string>();
  const failures: Record<string, string> = {};
  const keys: Record<string, number> = {};
  const primaryKeys: Record<string, number> = {};
  const rings: Record<string, readonly string[]> = {};
  const onResponse = (from: string, payload: Uint8Array) => {
    const { message } = decodeSerf(payload);
    if (message?.type !== 'serf.keyResponse') failures[from] = 'invalid response';
    else if (!message.result) failures[from] = message.message;
    else {
      const { primaryKey } = message;
      const installed = message.keys ?? [];
      for (const each of installed) keys[each] = (keys[each] ?? 0) + 1;
      if (primaryKey !== '') primaryKeys[primaryKey] = (primaryKeys[primaryKey] ?? 0) + 1;
      // List the primary key first. Before Serf 0.9.4, the response did not name the primary key, but already
      // listed it first.
      rings[from] =
        primaryKey === '' ? installed : [primaryKey, ...installed.filter((each) => each !== primaryKey)];
    }
    responded.add(from);
    return expected.every((name) => responded.has(name));
  };
  const payload = encodeSerf({ type: 'serf.keyRequest', key });
  serf.query(
    { name: keyQueryName(operation), payload },
    {
      onResponse,
      onDone: () =>
        onDone({
          members: expected.length,
          succeeded: responded.size - Object.keys(failures).length,
          failures,
          silent: expected.filter((name) => !responded.has(name)),
          keys,
          primaryKeys,
          rings,
        }),
    },
  );
}
