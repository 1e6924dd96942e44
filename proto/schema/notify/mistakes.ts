/**
 * Validates the rules that involve several keys of `notify`, for the files of a server and for
 * `rollcall apply`.
 */

import type { Path } from '../../wording/key-path.ts';
import { suggest } from '../../wording/suggest.ts';
import { type NotifyConfig, nobody } from './config.ts';
import { notifyConfigOf } from './config-of.ts';
import { findAddressMistake } from './mail-addresses.ts';
import { findNeverMatching, findOverriddenByDefault, findUnusedKeys } from './route-mistakes.ts';
import { receiversIn, takesAll, writtenRoutes } from './routes.ts';
import type { NotifySettings } from './settings.ts';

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
  for (const [index, receiver] of receivers.entries()) {
    const mistake = findAddressMistake(receiver);
    if (mistake) report('refusal', ['receivers', index, ...mistake.path], mistake.message);
  }
  const checkNames = (path: Path, given: string | readonly string[] = []) => {
    const unknown = [given].flat().find((name) => !names.includes(name));
    if (unknown === undefined) return;
    const message = `there is no receiver "${unknown}"${complete ? '' : ' in these files'}`;
    report(complete ? 'error' : 'warning', path, message, suggest(unknown, names));
  };
  checkNames(['on_quorum_loss'], settings.on_quorum_loss);
  for (const [index, route] of routes.entries()) {
    if (`${route.receiver}` !== nobody || names.includes(nobody))
      checkNames(['routes', index, 'receiver'], route.receiver);
    else
      for (const key of Object.keys(route).filter((key) => key !== 'receiver' && key !== 'match'))
        report('error', ['routes', index, key], `has no effect in a route to ${nobody}`);
    checkNames(['routes', index, 'escalate_to'], route.escalate_to);
    for (const [path, message] of findUnusedKeys(route)) report('error', ['routes', index, ...path], message);
  }
  for (const key of ['templates', 'outage'] as const) {
    if (complete && receivers.length === 0 && settings[key] !== undefined)
      report('error', [key], 'has no effect without receivers');
  }
  // Warn about receivers that no route uses. Ignore the default value of `on_quorum_loss` for this: if a
  // receiver is used only through that default, the operator probably forgot it in the routes.
  const config = notifyConfigOf({ on_quorum_loss: [], ...settings });
  if (routes.length > 0) checkRoutes(config, datacenter, report);
}

/** With a `refusal`, the rules can be used, but must not be accepted as new ones. */
type Report = (
  level: 'error' | 'refusal' | 'warning',
  path: Path,
  message: string,
  suggestion?: string,
) => void;

function checkRoutes(
  { routes, receivers, onQuorumLoss }: NotifyConfig,
  datacenter: string,
  report: Report,
): void {
  const written = writtenRoutes(routes);
  const getAll = receivers.flatMap((each) => (each.default ? each.name : []));
  for (const [index, route] of written.entries()) {
    for (const [path, reason] of findNeverMatching(route, routes.slice(0, index), datacenter))
      report('error', ['routes', index, ...path], `can never match: ${reason}`);
    for (const [path, message] of findOverriddenByDefault(route, written, getAll))
      report('warning', ['routes', index, ...path], message);
  }
  if (!takesAll(written, 'critical')) return;
  const used = [...receiversIn(written), ...onQuorumLoss];
  for (const [index, { name, default: isDefault }] of receivers.entries()) {
    // With `default: false`, a receiver is meant for the definitions that name it.
    if (isDefault === undefined && !used.includes(name))
      report('warning', ['receivers', index], unusedText(name));
  }
}

function unusedText(name: string): string {
  return `no route names "${name}", and the routes select every failure, so none is left for it. With \`default: true\`, it gets everything`;
}
