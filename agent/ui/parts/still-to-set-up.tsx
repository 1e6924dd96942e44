/** The overview's list of what a new installation lacks before a failure reaches a person. */

import { useState } from 'preact/hooks';
import type { NotifyStatus } from '../../../proto/schema/api/notify.ts';
import { ignoreSecondClick } from '../action/double-click.ts';
import { mayOperate } from '../data/rights.ts';
import { root } from '../data/root.ts';
import { status as cluster } from '../data/status.ts';
import { href } from '../route.ts';
import { isLocalUrl } from '../text/addresses.ts';

const storageKey = `rollcall-dismissed${root}`;

const entries = {
  receiver: ['Add a receiver', 'Nobody is notified without one, such as Slack or e-mail.'],
  link: ['Set the link in messages', 'Messages have no link to this page that others can open.'],
  heartbeat: ['Add a heartbeat', 'Nobody is notified if the only server dies.'],
} as const;

export function StillToSetUp({ status: { Configured, Settings, Heartbeat } }: { status: NotifyStatus }) {
  const [dismissed, setDismissed] = useState(localStorage.getItem(storageKey)?.split(' ') ?? []);
  const isMissing = {
    receiver: !Configured,
    link: mayOperate.value && Settings && (Settings.PageURL === '' || isLocalUrl(Settings.PageURL)),
    heartbeat: mayOperate.value && Heartbeat === '' && cluster.value?.Servers.length === 1,
  };
  const keys = (['receiver', 'link', 'heartbeat'] as const).filter(
    (key) => isMissing[key] && !dismissed.includes(key),
  );
  const dismiss = (key: string) => {
    ignoreSecondClick();
    localStorage.setItem(storageKey, [...dismissed, key].join(' '));
    setDismissed([...dismissed, key]);
  };
  if (keys.length === 0) return null;
  return (
    <div class={keys.includes('receiver') ? 'banner warn' : 'banner'}>
      <strong>Still to set up</strong>
      {keys.map((key) => (
        <p key={key} class="actions notified">
          <span>
            {mayOperate.value ? (
              <a href={key === 'receiver' ? href('notifications', 'add') : href('notifications')}>
                {entries[key][0]}
              </a>
            ) : (
              'An operator can add a receiver'
            )}
            . {entries[key][1]}
          </span>
          <button type="button" class="link" onClick={() => dismiss(key)}>
            Dismiss<span class="hidden-text"> the {key}</span>
          </button>
        </p>
      ))}
    </div>
  );
}
