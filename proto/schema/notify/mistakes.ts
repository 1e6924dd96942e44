/**
 * Validates the rules that involve several keys of `notify`, for the files of a server and for
 * `rollcall apply`.
 */
import type { Path } from '../../wording/key-path.ts';
import { suggest } from '../../wording/suggest.ts';
import {
  findNeverMatching,
  findOverriddenByDefault,
  findUnroutedKinds,
  findUnusedKeys,
} from './route-mistakes.ts';
import {
  defaultReceivers,
  type NotifyConfig,
  type NotifySettings,
  notifyConfigOf,
  writtenRoutes,
} from './settings.ts';

/** Calls `report` for each mistake. `complete` is false if other files may define more receivers. */
export function reportNotifyMistakes(
  settings: NotifySettings,
  { complete, datacenter }: { complete: boolean; datacenter: string },
  report: Report,
): void {
  const { receivers = [], routes = [] } = settings;
  const names = receivers.map(({ name }) => name);
  for (const [index, name] of names.entries()) {
    if (names.indexOf(name) === index) continue;
    report('error', ['receivers', index, 'name'], `"${name}" is the name of another receiver too`);
  }
  const checkNames = (path: Path, given: string | readonly string[] = []) => {
    const unknown = [given].flat().find((name) => !names.includes(name));
    if (unknown === undefined) return;
    const message = `there is no receiver "${unknown}"${complete ? '' : ' in these files'}`;
    report(complete ? 'error' : 'warning', path, message, suggest(unknown, names));
  };
  checkNames(['on_quorum_loss'], settings.on_quorum_loss);
  for (const [index, route] of routes.entries()) {
    checkNames(['routes', index, 'receiver'], route.receiver);
    checkNames(['routes', index, 'escalate_to'], route.escalate_to);
    for (const [path, message] of findUnusedKeys(route)) report('error', ['routes', index, ...path], message);
  }
  for (const key of ['templates', 'outage'] as const) {
    if (complete && receivers.length === 0 && settings[key] !== undefined)
      report('error', [key], 'has no effect without receivers');
  }
  if (settings.routes && settings.warnings_after && receivers.every((each) => each.default === undefined))
    report(
      'warning',
      ['warnings_after'],
      'applies only to the default routes, and no receiver has `default: true`',
    );
  // Warn about receivers that no route uses. Ignore the default value of `on_quorum_loss` for this: if a
  // receiver is used only through that default, the operator probably forgot it in the routes.
  if (routes.length > 0) checkRoutes(notifyConfigOf({ on_quorum_loss: [], ...settings }), datacenter, report);
}

type Report = (level: 'error' | 'warning', path: Path, message: string, suggestion?: string) => void;

function checkRoutes(
  { routes, receivers, onQuorumLoss }: NotifyConfig,
  datacenter: string,
  report: Report,
): void {
  for (const [index, route] of writtenRoutes(routes).entries()) {
    for (const [path, reason] of findNeverMatching(route, routes.slice(0, index), datacenter))
      report('error', ['routes', index, ...path], `can never match: ${reason}`);
    for (const [path, message] of findOverriddenByDefault(
      route,
      writtenRoutes(routes),
      defaultReceivers(routes),
    ))
      report('warning', ['routes', index, ...path], message);
  }
  for (const kind of findUnroutedKinds(routes.filter((each) => each.receivers.length > 0))) {
    const what = kind === 'node' ? 'a host that fails' : 'a critical check';
    report(
      'warning',
      ['routes'],
      `no route matches ${what}, so nobody would be told: give a receiver \`default: true\``,
    );
  }
  const used = [...receiversIn(routes), ...onQuorumLoss];
  for (const [index, { name, default: isDefault }] of receivers.entries()) {
    // With `default: false`, a receiver is meant for the definitions that name it.
    if (isDefault === undefined && !used.includes(name))
      report('warning', ['receivers', index], unroutedText(name));
  }
}

/** Returns the names of the receivers that these routes notify, including escalations. */
export function receiversIn(routes: NotifyConfig['routes']): string[] {
  return routes.flatMap((each) => [...each.receivers, ...(each.escalation?.receivers ?? [])]);
}

export function unroutedText(name: string): string {
  return `no route names "${name}": it is told only of the definitions that have it in \`receivers\`. With \`default: true\`, it gets everything`;
}
