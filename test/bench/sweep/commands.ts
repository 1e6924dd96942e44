/** An operation for each command of the program. One that is not listed here runs without arguments. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Command } from 'commander';
import { buildProgram } from '../../../agent/cli/program.ts';
import type { Io } from '../../../agent/cli/terminal.ts';
import { definitionsOf, websiteOf, webUrl } from './installation.ts';
import { type Operation, ofEverything, ofOneThing, ofWholeState, type Trial } from './operation.ts';

const skipped: Array<[RegExp, string]> = [
  [/^(top|agent|repair)$/, 'does not end; see the scenarios'],
  [
    /^(init|enroll|leave|force-leave|join|acl bootstrap|keyring (?!list)|operator (?!raft list))\b(?!-token)/,
    'changes the cluster',
  ],
  [/^(discover|doctor|tls |config convert)/, 'its work depends on the host'],
  [/^(query|allowed-services set)/, 'needs other agents'],
  [/^retire/, 'needs a service that has been down for a minute'],
  [/^sso /, 'needs an identity provider'],
  [/^consul /, 'needs a second cluster'],
];

const idOf =
  (path: string, bodyOf: (name: string) => object, field = 'ID') =>
  async ({ server, name }: Trial): Promise<string> =>
    (await server.json('PUT', path, bodyOf(name)))[field];
const token = idOf('/v1/acl/token', (Description) => ({ Description }), 'AccessorID');
const policy = idOf('/v1/acl/policy', (Name) => ({ Name, Rules: '' }));
const written =
  (contentOf: (name: string) => unknown) =>
  ({ server, name }: Trial) => {
    writeFileSync(join(server.home, `${name}.json`), JSON.stringify(contentOf(name)));
    return `${name}.json`;
  };
const saved =
  (command: string) =>
  async ({ server, name }: Trial) => {
    await server.run([...command.split(' '), name]);
    return name;
  };
const added = async (trial: Trial) => {
  await trial.server.call('POST', '/v1/definitions', { Kind: 'targets', Definition: websiteOf(trial.name) });
  return trial.name;
};

/** The arguments. `NAME` stands for a new name, or for what the function returns. */
const examples: Record<string, string | [string, (trial: Trial) => Promise<string> | string]> = {
  history: 'host-8',
  why: 'host-8',
  report: '--since 365d',
  ack: 'host-8/check-9',
  note: 'NAME',
  'silence add': '--node host-8 --for 1h --reason NAME',
  'silence remove': [
    'NAME',
    idOf('/v1/silences', (reason) => ({ node: 'host-8', for: '1h', reason, by: 'bench' })),
  ],
  'notify explain': 'host-8',
  'notify test': 'team-7',
  apply: 'definitions.yaml',
  remove: ['target NAME', added],
  'cron-jobs run': 'job-7 -- true',
  'check run': [
    'NAME',
    async ({ server, name }) => {
      await server.call('PUT', '/v1/agent/check/register', { Name: name, HTTP: webUrl, Interval: '1h' });
      return name;
    },
  ],
  'check test': 'checks.yaml#own-7',
  'join-token revoke': ['NAME', idOf('/v1/join-tokens', () => ({ role: 'client', ttl: '1h' }))],
  validate: 'config checks.json',
  'config explain': '--config config',
  backup: 'NAME --config config',
  restore: ['NAME --dry-run', saved('backup --config config')],
  'acl token create': '--description NAME --policy-name reader',
  'acl token read': ['--id NAME', token],
  'acl token update': ['--id NAME --description changed', token],
  'acl token clone': ['--id NAME', token],
  'acl token delete': ['--id NAME', token],
  'acl policy create': '--name NAME --rules operator="read"',
  'acl policy read': ['--id NAME', policy],
  'acl policy update': ['--id NAME --description changed', policy],
  'acl policy delete': ['--id NAME', policy],
  'snapshot save': 'NAME',
  'snapshot inspect': ['NAME', saved('snapshot save')],
  'snapshot restore': ['NAME', saved('snapshot save')],
  event: 'NAME',
  'kv get': 'app-7/key-7',
  'kv put': 'NAME value',
  'kv delete': 'NAME',
  'kv import': ['@NAME', written((key) => [{ key, flags: 0, value: 'AA==' }])],
  lock: 'NAME true',
  completion: 'bash',
};

const ofOne = /^(ack|note|remove|kv (put|delete))$| (add|remove|create|update|clone|delete|revoke)$/;

function namesOf(parent: Command, prefix: string): string[] {
  return parent.commands.flatMap((command) => {
    const name = `${prefix}${command.name()}`;
    const takesWork = command.commands.length === 0 || command.registeredArguments.length > 0;
    return [...(takesWork ? [name] : []), ...namesOf(command, `${name} `)];
  });
}

export function commandOperation(command: string, example = examples[command] ?? ''): Operation {
  const [line, prepare] = typeof example === 'string' ? [example, ({ name }: Trial) => name] : example;
  const run = async (trial: Trial) => {
    const args = `${command} ${line.replace('NAME', await prepare(trial))}`.trim().split(' ');
    return trial.measure(() => trial.server.run(args));
  };
  return {
    name: `rollcall ${command}`,
    ...(/^snapshot restore|--yes/.test(command)
      ? ofWholeState
      : ofOne.test(command)
        ? ofOneThing
        : ofEverything),
    run: skipped.find(([commands]) => commands.test(command))?.[1] ?? run,
  };
}

const program = await buildProgram({ env: {} } as Io, () => true);
const withOneChange = (trial: Trial) => {
  const definitions = definitionsOf(trial.scale);
  const targets = definitions.targets.with(9, { ...definitions.targets[9], title: trial.name });
  return written(() => ({ ...definitions, targets }))(trial);
};

export const commandOperations: Operation[] = [
  ...namesOf(program, '').map((name) => commandOperation(name)),
  { ...commandOperation('apply', ['NAME', withOneChange]), name: 'rollcall apply with one change' },
  commandOperation('restore --yes', ['NAME', saved('backup --config config')]),
];
