/** What an operator has already entered for messages, so that other forms need not ask again. */
import type { NotifyStatus } from '../../../proto/schema/api/notify.ts';
import { base } from '../edit/requests.ts';
import { isLocalUrl } from '../text/addresses.ts';
import { usePolled } from './polled.ts';

export function useStoredSettings(): NotifyStatus['Settings'] {
  return usePolled<NotifyStatus>('/v1/notify/status', 600_000)[1]?.Settings;
}

/** The address of this page for other computers. Through an SSH tunnel, that is the link in messages. */
export function useSharedAddress(): string {
  const stored = useStoredSettings()?.PageURL;
  return stored && isLocalUrl(base) ? stored : base;
}
