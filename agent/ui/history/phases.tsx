/** Shows where the newest request to a website has spent its time. */
import type { HttpPhase } from '../../../proto/schema/http-phases.ts';
import type { ListedCheck } from '../../../proto/schema/lists.ts';
import { shownCheckName } from '../../../proto/wording/plain-words.ts';
import { useCheckFigures } from '../data/lists.ts';
import { responseText } from '../parts/figures.tsx';
import { Relative } from '../parts/since.tsx';

const titles: Readonly<Record<HttpPhase, string>> = {
  lookup: 'DNS lookup',
  connect: 'Connection',
  tls: 'TLS handshake',
  first_byte: 'Wait for the first byte',
  transfer: 'Download',
};

export function Phases({ checks }: { checks: readonly ListedCheck[] }) {
  const requests = checks.filter(({ Type }) => Type === 'http');
  return requests.length > 0 ? <PhasesOfChecks checks={requests} /> : null;
}

function PhasesOfChecks({ checks }: { checks: readonly ListedCheck[] }) {
  const measured = useCheckFigures(checks, 0).filter(({ Figures }) => Figures?.Phases?.length);
  if (measured.length === 0) return null;
  return (
    <div class="charts phases">
      {measured.map((check) => (
        <Waterfall key={check.ID} check={check} isNamed={checks.length > 1} />
      ))}
    </div>
  );
}

/** Each bar begins where the one before ends, as in the network panel of a browser. */
function Waterfall({ check, isNamed }: { check: ListedCheck; isNamed: boolean }) {
  const { Phases: phases = [], Time } = check.Figures!;
  const sumMs = (some: typeof phases) => some.reduce((sum, { Ms }) => sum + Ms, 0);
  const percent = (ms: number) => `${(100 * ms) / (sumMs(phases) || 1)}%`;
  return (
    <figure>
      <figcaption class="measures">
        <b>Phases of the last request{isNamed && `: ${shownCheckName(check.Name) || check.ID}`}</b>
        <span>
          <Relative ms={Date.parse(Time)} />
        </span>
      </figcaption>
      <ul class="shares">
        {phases.map(({ Name, Ms }, at) => (
          <li key={Name}>
            <span>{titles[Name]}</span>
            <svg aria-hidden="true">
              <rect x={percent(sumMs(phases.slice(0, at)))} width={percent(Ms)} height="100%" />
            </svg>
            <span>{responseText(Ms)}</span>
          </li>
        ))}
      </ul>
    </figure>
  );
}
