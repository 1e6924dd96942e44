/** Says who has silenced something until when, with a button that ends the silence. */

import type { ComponentChildren } from 'preact';
import type { ListedCheck } from '../../../proto/schema/lists.ts';
import { request } from '../data/api.ts';
import { findSilence } from '../data/silence-match.ts';
import { reloadSilences, silences } from '../data/silences.ts';
import { ChangeButton } from './actions.tsx';
import { When } from './since.tsx';

export function EndSilence({ id, children }: { id: string; children: ComponentChildren }) {
  const path = `/v1/silences/${encodeURIComponent(id)}`;
  return (
    <ChangeButton change={() => request(path, { method: 'DELETE' }).then(reloadSilences)}>
      {children}
    </ChangeButton>
  );
}

export function SilenceNote({
  node,
  site,
  check,
}: {
  node: string;
  site?: string;
  check: ListedCheck | undefined;
}) {
  const silence = findSilence(
    silences.value.filter((each) => !each.Maintenance),
    { node, site, check },
  );
  if (silence === undefined) return null;
  return (
    <p class="banner">
      Silenced until <When ms={Date.parse(silence.ActiveUntil)} isAhead />, by {silence.By}: {silence.Reason}{' '}
      <EndSilence id={silence.ID}>End the silence</EndSilence>
    </p>
  );
}
