/** Converts the `notify` block as it is written to the form that the servers use. */

import { impliedChoices, withChoices } from './choices.ts';
import { type NotifyConfig, nobody } from './config.ts';
import { routeOf, withReminders } from './routes.ts';
import { listOf, ms, type NotifySettings, type Route } from './settings.ts';

/** People copy the address from the browser: `https://a.example/ui/hosts` stands for `https://a.example`. */
export const pageUrlOf = (given = '') => given.trim().replace(/(?<!\/)\/ui([/?#].*)?$|\/+$/, '');

/** Fills in the defaults. The settings must be valid. */
export function notifyConfigOf(settings: NotifySettings): NotifyConfig {
  const { receivers = [], outage = {}, heartbeat, warnings_after: after } = settings;
  const isNobody = ({ receiver }: Route) =>
    `${receiver}` === nobody && receivers.every(({ name }) => name !== nobody);
  const written = settings.routes?.map((each) =>
    withReminders(routeOf(isNobody(each) ? { ...each, receiver: [] } : each), receivers),
  );
  const warningsAfterMs = after === undefined || after === 'never' ? after : ms(after);
  const config: NotifyConfig = {
    pageUrl: pageUrlOf(settings.page_url),
    receivers,
    routes: written ?? [],
    ...(settings.routes === undefined && { hasDefaultRoutes: true }),
    ...(warningsAfterMs !== undefined && { warningsAfterMs }),
    templates: definedOnly(settings.templates ?? {}),
    ...(settings.timezone !== undefined && { timezone: settings.timezone }),
    outage: {
      share: Number.parseInt(outage.share ?? '30%', 10) / 100,
      min: outage.min ?? 5,
      withinMs: ms(outage.within ?? '1m'),
    },
    heartbeat:
      heartbeat === undefined ? null : { url: heartbeat.url, intervalMs: ms(heartbeat.interval ?? '1m') },
    onQuorumLoss: listOf(settings.on_quorum_loss ?? []),
    ...(settings.on_quorum_loss !== undefined && { hasQuorumList: true }),
  };
  return withChoices(config, impliedChoices(config));
}

function definedOnly(values: NonNullable<NotifySettings['templates']>): NotifyConfig['templates'] {
  const { title, text } = values;
  return { ...(title !== undefined && { title }), ...(text !== undefined && { text }) };
}
