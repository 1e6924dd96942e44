/** `npm run demo` without `--script`: the user kills processes, and the demo prints the events. */
import type { HealthEvent } from '../../proto/schema/event.ts';
import {
  agentNames,
  applyFleetFile,
  ask,
  type Fleet,
  formed,
  httpAddress,
  serverNames,
  serviceUrl,
  targetName,
  until,
} from './fleet.ts';
import type { ManagedProcess } from './process.ts';
import { Subscriber } from './subscriber.ts';

/** Time until a killed process is restarted. It is long enough to look at the failure on the web page. */
const restartMs = 20_000;

export async function showEvents(fleet: Fleet): Promise<never> {
  const leader = await until('the cluster forms', 120_000, formed);
  await applyFleetFile();
  // Print only the events after this offset, because the events of the startup would scroll the instructions
  // out of the terminal.
  const { LastOffset } = await until('the leader responds', 60_000, () =>
    ask<{ LastOffset: number }>(leader, '/v1/status/cluster'),
  );
  const roles = {
    service: 'the shop',
    'web-1': 'client agent, checks the shop and serves the pages',
    'web-2': `client agent, one of three that check the target ${targetName}`,
    ...Object.fromEntries(
      serverNames.map((name) => [name, name === leader ? 'server, the leader' : 'server']),
    ),
  };
  const kills = Object.entries(roles).map(
    ([name, role]) => `  kill -9 ${String(fleet.process(name).pid).padEnd(8)} # ${name}: ${role}`,
  );
  console.log(`
Web page:     ${httpAddress('web-1')}/ui
Status page:  ${httpAddress('web-1')}/status
Commands:     node dist/agent/cli/main.js members --http-addr ${httpAddress('web-1')}  # or: targets, checks, report

Kill any process from another terminal. The demo restarts it after ${restartMs / 1000} s.
${kills.join('\n')}
Or break the shop: curl -X PUT ${serviceUrl}/mode/broken  # or /mode/ok

Events (Ctrl-C stops the demo):`);
  new Subscriber(agentNames.map(httpAddress), LastOffset, printEvent);
  return new Promise(() => {});
}

export function restartLater(fleet: Fleet, ended: ManagedProcess): void {
  console.log(`demo: ${ended.name} has stopped; it is restarted in ${restartMs / 1000} s`);
  if (serverNames.filter((name) => fleet.process(name).running).length < 2) {
    console.log('demo: the servers have no quorum; the events follow when two of them run again');
  }
  setTimeout(() => {
    const started = fleet.restart(ended);
    if (started !== undefined)
      console.log(`demo: restarted ${started.name}; to kill it again: kill -9 ${started.pid}`);
  }, restartMs);
}

function printEvent({ Offset, Time, ObservedAt, Kind, Node, Service, Check, From, To }: HealthEvent): void {
  const time = new Date(ObservedAt || Time).toTimeString().slice(0, 8);
  const what = [Node, Check || Service].filter((part) => part !== '').join(' / ');
  const change = From === To ? To : `${From || '–'} → ${To || '–'}`;
  console.log(`${String(Offset).padStart(4)}  ${time}  ${Kind.padEnd(18)} ${what}  ${change}`);
}
