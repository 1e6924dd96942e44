/**
 * What each receiver gets without being named by a route or a definition. The servers store that choice when a
 * receiver is added, and afterwards only its key `default` changes it.
 */
import type { Choice, Choices, NotifyConfig } from './config.ts';
import { defaultRoutesTo } from './default-routes.ts';
import type { ReceiverConfig } from './receivers.ts';
import { receiversIn, restOf, writtenRoutes } from './routes.ts';

export function choiceOfKey(receiver: ReceiverConfig): Choice | undefined {
  return receiver.default === undefined ? undefined : receiver.default ? 'defaults' : 'nothing';
}

/** Returns the choices that the rules alone imply. They hold in a cluster that has not stored any yet. */
export function impliedChoices(
  rules: Pick<NotifyConfig, 'receivers' | 'routes' | 'warningsAfterMs'>,
): Choices {
  const { receivers, routes } = rules;
  const [routed, hasRest] = [new Set(receiversIn(writtenRoutes(routes))), restOf(rules) !== undefined];
  // One of several receivers that a route names may be a customer's.
  const implied = (name: string): Choice =>
    receivers.length === 1 || (hasRest && !routed.has(name)) ? 'defaults' : 'serverWarnings';
  return new Map(receivers.map((each) => [each.name, choiceOfKey(each) ?? implied(each.name)]));
}

export function choicesOf(config: NotifyConfig): Choices {
  return config.choices ?? impliedChoices(config);
}

export function receiversWith(choices: Choices, ...wanted: Choice[]): string[] {
  return [...choices].flatMap(([name, choice]) => (wanted.includes(choice) ? name : []));
}

/** Returns the rules with the default routes, and the receivers of the servers' warnings, for these choices. */
export function withChoices(config: NotifyConfig, choices: Choices): NotifyConfig {
  const { receivers, hasDefaultRoutes, hasQuorumList, warningsAfterMs } = config;
  const written = writtenRoutes(config.routes);
  const defaults = receiversWith(choices, 'defaults');
  const ofServers = receiversWith(choices, 'defaults', 'serverWarnings');
  return {
    ...config,
    routes: [
      ...written,
      ...defaultRoutesTo(receivers, defaults, hasDefaultRoutes ? undefined : written, warningsAfterMs),
    ],
    ...(!hasQuorumList && { onQuorumLoss: ofServers.length > 0 ? ofServers : [...choices.keys()] }),
  };
}

export function openText(name: string): string {
  return `it is unclear which problems the receiver "${name}" should get: give it \`default: true\` for all problems, or \`default: false\` for only those of the routes and definitions that name it`;
}
