/** Says that something is silenced and until when, with a button that ends the silence. */
import type { ApiSilence } from '../../api/http/notify/silences-schemas.ts';
import { countText } from '../../api/text/problems.ts';
import { ActionButton } from '../action/action.tsx';
import { maySilence } from '../data/rights.ts';
import type { Silenceable } from '../data/silence-match.ts';
import { silencesOf } from '../data/silences.ts';
import { endSilences } from '../maintenance/plans.ts';
import { href } from '../route.ts';
import { formatTime } from '../text/time.ts';
import { When } from './since.tsx';

export function scopeOf({ Node, Title, Service, Check, Tag, Labels }: ApiSilence): string {
  const patterns = Object.entries({ '': Title ?? Node, service: Service, check: Check, tag: Tag, ...Labels });
  return patterns
    .flatMap(([name, pattern]) => (pattern === '' ? [] : `${name} ${pattern}`.trim()))
    .join(', ');
}

export function EndSilence({
  silence,
  of = '',
  children,
}: {
  silence: ApiSilence;
  of?: string;
  children: string;
}) {
  if (!maySilence.value) return null;
  const times = silence.Cron ? ', with all its later times,' : '';
  const text = `The silence ends${times} for everything that matches “${scopeOf(silence)}”. What fails there is notified.`;
  return (
    <ActionButton
      work={() => endSilences([silence])}
      seen={silence}
      of={of}
      question={() => ({ text, yes: 'End the silence' })}
    >
      {children}
    </ActionButton>
  );
}

export function SilenceNote({ of }: { of: Silenceable }) {
  const [silence, ...others] = silencesOf(of);
  if (silence === undefined) return null;
  return (
    <p key={silence.ID} class="banner plan">
      <span>
        Silenced until <When ms={Date.parse(silence.ActiveUntil)} isAhead />, by {silence.By}:{' '}
        {silence.Reason}
        <span class="line quiet">
          For {scopeOf(silence)}.{' '}
          {others.length > 0 && (
            <a href={href('notifications')}>{countText(others.length, 'more silence')}</a>
          )}
        </span>
      </span>
      <EndSilence silence={silence}>End the silence</EndSilence>
    </p>
  );
}

/** For a row of a list. */
export function Silenced({ of }: { of: Silenceable }) {
  const until = silencesOf(of)[0]?.ActiveUntil;
  return until ? (
    <small class="silenced"> silenced until {formatTime(Date.parse(until), Date.now())}</small>
  ) : null;
}
