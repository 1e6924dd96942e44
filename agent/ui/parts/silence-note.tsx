/** Says that something is silenced and until when, with a button that ends the silence. */
import type { ApiSilence } from '../../api/http/notify/silences-schemas.ts';
import { countText } from '../../api/text/problems.ts';
import { ActionButton } from '../action/action.tsx';
import { maySilence } from '../data/rights.ts';
import { type Silenceable, scopeOf } from '../data/silence-match.ts';
import { silencesOf } from '../data/silences.ts';
import { endSilences } from '../maintenance/plans.ts';
import { href } from '../route.ts';
import { formatTime } from '../text/time.ts';
import { AfterEnd } from './after-end.tsx';
import { When } from './since.tsx';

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
  const text = (
    <>
      <p>{`The silence ends${times} for everything that matches “${scopeOf(silence)}”.`}</p>
      {silence.ActiveUntil !== '' && <AfterEnd ending={[silence]} />}
    </>
  );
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

/** `shown` are the silences that the page names elsewhere. */
export function SilenceNote({ of, shown = [] }: { of: Silenceable; shown?: readonly ApiSilence[] }) {
  const [silence, ...others] = silencesOf(of).filter((each) => !shown.includes(each));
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
