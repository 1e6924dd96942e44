/**
 * Says who may read of everything, and where rules leave open who is to get what. rollcall does not guess
 * there, because one answer would be a leak, and the other would be silence.
 */

import { type NotifyConfig, nobody, type RouteConfig, type Severity } from './config.ts';
import { defaultReceivers, receiversIn, restOf, takesAll, writtenRoutes } from './routes.ts';

type Rules = Pick<NotifyConfig, 'receivers' | 'routes' | 'warningsAfterMs'>;

/** Returns the worst severity of which a problem may reach nobody although nobody has chosen that. */
export function unroutedSeverity(rules: Rules): Severity | undefined {
  return rules.receivers.length > 0 && defaultReceivers(rules.routes).length === 0
    ? restOf(rules)
    : undefined;
}

export function unroutedText(severity: Severity): string {
  return `nobody would hear of the ${severity === 'critical' ? 'failures' : 'warnings'} that no route takes: ${unroutedAdvice}`;
}

export const unroutedAdvice = `give a receiver \`default: true\`, or end the routes with \`{receiver: ${nobody}}\``;

/** Returns the receivers for which it is open, by the routes alone, whether they are to get everything. */
export function openByRoutes(rules: Rules): string[] {
  const { receivers, routes } = rules;
  if (receivers.length < 2 || receivers.some((each) => each.default) || restOf(rules) === undefined)
    return [];
  const routed = receiversIn(writtenRoutes(routes));
  return receivers.flatMap((each) =>
    each.default === undefined && routed.includes(each.name) ? each.name : [],
  );
}

/** Returns the receivers for which that would be open as soon as a definition names them. */
export function openIfNamed(rules: Rules): string[] {
  const { receivers, routes } = rules;
  if (receivers.length < 2) return [];
  const defaults = defaultReceivers(routes);
  return receivers.flatMap((each) =>
    each.default === undefined && defaults.includes(each.name) ? each.name : [],
  );
}

export function openText(name: string): string {
  return `it is open whether the receiver "${name}" is to get everything: give it \`default: true\` if so, or \`default: false\` if it is to get only what names it`;
}

/** Returns the receivers that may read any name. Each of the others may be a customer's chat. */
export function generalReceivers({
  receivers,
  routes,
  onQuorumLoss,
  hasQuorumList,
}: NotifyConfig): Set<string> {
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
    ...defaultReceivers(routes),
    ...(receivers.length === 1 && receivers[0]!.default === undefined ? [receivers[0]!.name] : []),
    ...receiversIn(wide).filter(getsAll),
    ...(hasQuorumList ? onQuorumLoss : []),
  ]);
}

/** Returns the routes by which these receivers do not get the rest. */
export function withoutRest(routes: readonly RouteConfig[], names: readonly string[]): RouteConfig[] {
  const others = (all: readonly string[]) => all.filter((name) => !names.includes(name));
  return routes.map((route) =>
    route.ofRest ? { ...route, receivers: others(route.receivers), ofRest: others(route.ofRest) } : route,
  );
}
