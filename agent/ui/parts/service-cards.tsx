import type { ListedService } from '../../../proto/schema/lists.ts';
import { serviceHref } from '../route.ts';
import { serviceTitle } from '../text/names.ts';
import { Silenced } from './silence-note.tsx';
import { Status, toneOf } from './status.tsx';

export function ServiceCards({ services }: { services: readonly ListedService[] }) {
  return (
    <ul class="cards">
      {services.map(({ Name, Healthy, Expected, Status: status }) => (
        <li key={Name} class={toneOf(status)}>
          <a href={serviceHref(Name)}>
            <Status status={status} short />
            <span class="name">{serviceTitle(Name)}</span>
            <span class="quiet">
              {Healthy} of {Expected}
              <span class="hidden-text"> instances are healthy</span>
            </span>
            <Silenced of={{ ServiceName: Name }} />
          </a>
        </li>
      ))}
    </ul>
  );
}
