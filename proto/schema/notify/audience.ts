/** Says who may read of everything, and whether the rules leave problems of which nobody hears. */

import { choicesOf, receiversWith } from './choices.ts';
import { type NotifyConfig, nobody, type Severity } from './config.ts';
import { defaultReceivers, receiversIn, restOf, takesAll, writtenRoutes } from './routes.ts';

type Rules = Pick<NotifyConfig, 'receivers' | 'routes' | 'warningsAfterMs'>;

/** Returns the worst severity of which a problem may reach nobody although nobody has chosen that. */
export function unroutedSeverity(rules: Rules): Severity | undefined {
  return rules.receivers.length > 0 && defaultReceivers(rules.routes).length === 0
    ? restOf(rules)
    : undefined;
}

export function unroutedText(severity: Severity): string {
  return `nobody would be notified of the ${severity === 'critical' ? 'failures' : 'warnings'} that no route selects: ${unroutedAdvice}`;
}

export const unroutedAdvice = `give a receiver \`default: true\`, or end the routes with \`{receiver: ${nobody}}\``;

/** Returns the receivers that may read any name. Each of the others may be a customer's chat. */
export function generalReceivers(config: NotifyConfig): Set<string> {
  const { routes, onQuorumLoss, hasQuorumList } = config;
  const written = writtenRoutes(routes);
  const getsAll = (name: string) =>
    takesAll(
      written.filter((route) => receiversIn([route]).includes(name)),
      'critical',
    );
  const wide = written.filter(({ match }) =>
    Object.keys(match).every((key) => /^(kind|severity)$/.test(key)),
  );
  return new Set([
    ...receiversWith(choicesOf(config), 'defaults'),
    ...receiversIn(wide).filter(getsAll),
    ...(hasQuorumList ? onQuorumLoss : []),
  ]);
}
