import type { ServiceSummary } from '../data/services.ts';
import { worstFirst } from '../data/statuses.ts';
import { serviceHref } from '../route.ts';
import { Status, toneOf } from './status.tsx';

/** The worst first. */
export function ServiceCards({ services, max }: { services: readonly ServiceSummary[]; max: number }) {
  if (services.length === 0) return <p class="quiet">No services are registered.</p>;
  return (
    <ul class="cards">
      {worstFirst(services)
        .slice(0, max)
        .map(({ name, good, expected, status }) => (
          <li key={name} class={toneOf(status)}>
            <a href={serviceHref(name)}>
              <Status status={status} short />
              <span class="name">{name}</span>
              <span class="quiet">
                {good} of {expected}
                <span class="hidden-text"> instances are healthy</span>
              </span>
            </a>
          </li>
        ))}
    </ul>
  );
}
