/**
 * Names the right command after a wrong guess. The guesses are the habits of people who know Nagios,
 * systemctl, Docker, kubectl or Consul. A guess is only answered and never run, because it might mean
 * something else.
 */

import type { Command, CommanderError } from 'commander';
import { quoted } from '../../../proto/text/shell-word.ts';
import { suggest } from '../../../proto/wording/suggest.ts';
import { connectionGroup } from '../common-options.ts';
import { runsProgram } from './argument-rules.ts';

/** Each command, with the words that people type in its place. */
const commandWords = {
  status: 'health overview summary cluster cluster-info stats all',
  members: 'nodes node hosts host servers agents',
  checks: 'catalog services service svc monitors list ls ps get show describe inspect containers pods units',
  problems: 'alerts alert incidents issues failed failures errors is-failed',
  events: 'log logs monitor watch tail subscribe',
  targets: 'target websites',
  'cron-jobs': 'cron job jobs cronjob cronjobs',
  'silence list': 'silences downtimes',
  silence: 'mute downtime pause snooze',
  maint: 'maintenance',
  ack: 'acknowledge',
  report: 'uptime sla availability',
  'notify status': 'notifications receivers contacts routes',
  'acl token': 'token tokens user users',
  'acl policy': 'policy policies',
  'operator raft list-peers': 'leader peers raft',
  'apply --dry-run': 'diff plan',
  'check test': 'test',
  'config explain': 'cat',
  validate: 'verify lint configtest',
  reload: 'daemon-reload',
  doctor: 'debug diagnose ping',
  init: 'setup install bootstrap',
  agent: 'server',
  '--version': 'version',
};

const host = '(?:(?:hosts?|nodes?|members?) )?';
const removal = '(?:remove|rm|delete|del|deregister|unregister)';
const addition = '(?:add|create|new|edit|register)';
const notifyPart = '(?:receiver|route|contact|heartbeat|notify)s?';
const name = '(?: (?<name>\\S+))?';
const silence = '(?:silence(?! (?:list|remove|show|get)\\b)(?: add)?|mute|downtime|pause|snooze)';
const removeHost =
  'To remove a host that is off: rollcall force-leave NAME\nTo remove a host that runs, on that host: rollcall leave';
const addHost =
  'To add a host, on a server: rollcall join-token create\nThen on the new host: rollcall enroll TOKEN';
const define =
  'Checks, websites, devices and cron jobs are defined in a file: rollcall apply FILE\nTo print the present definitions: rollcall export';

/**
 * Patterns for the words before the first option, and their answers. The first match wins. In an answer,
 * `NAME` stands for the group `name` of the pattern, and likewise for the other groups.
 */
const answers: ReadonlyArray<readonly [pattern: string, answer: string]> = [
  [`(?:${removal} targets?|targets? ${removal})${name}`, 'Use: rollcall remove target NAME'],
  [`(?:${removal} (?:fleet.)?checks?|checks? ${removal})${name}`, 'Use: rollcall remove check NAME'],
  [
    `(?:${removal} (?:cron|job)\\S*|(?:cron|job)\\S* ${removal})${name}`,
    'Use: rollcall remove cron-job NAME',
  ],
  [
    `(?:${removal} services?|services? ${removal})${name}`,
    'Delete the service from the files of its host, and there run: rollcall reload\nIf it then stays a problem: rollcall retire NAME',
  ],
  [
    `(?:${removal} silence|unsilence|unmute)\\b.*`,
    'Find the id: rollcall silence list\nThen: rollcall silence remove ID',
  ],
  [`(?:${removal} (?:host|node|member)s?|(?:host|node|member)s? ${removal})${name}`, removeHost],
  [
    `(?:${removal} (?:receiver|contact)s?|(?:receiver|contact)s? ${removal})${name}`,
    'Use: rollcall remove receiver NAME',
  ],
  [
    `(?:${removal} ${notifyPart}|${notifyPart} ${removal})\\b.*`,
    'Delete it under `notify` in your files, and preview the change: rollcall apply --prune --dry-run FOLDER\nThen run that command without --dry-run. FOLDER must have all your files, because --prune removes what they lack.\nIf `notify` is in the configuration of the servers, change it on each server, and there run: rollcall reload',
  ],
  [
    `(?:${addition} ${notifyPart}|${notifyPart} ${addition})\\b.*`,
    'Change `notify` in your file, and run: rollcall apply FILE',
  ],
  ['leave (?<name>\\S+)', removeHost],
  [
    `${removal}${name}`,
    `${removeHost}\nFor what was applied: rollcall remove target|check|cron-job|receiver NAME`,
  ],
  [`(?:${addition} (?:host|node|server)|(?:host|node|member)s? ${addition})\\b.*`, addHost],
  [`(?:(?:check|target|service|cron|job)\\S* )?${addition}\\b.*`, define],
  [
    `${silence} ${host}(?<name>[^ /]+)(?: (?:for )?(?<time>\\d\\S*).*)?`,
    'Use: rollcall silence add --node NAME --for TIME --reason TEXT\nFor a service or a check, write --service or --check in place of --node.',
  ],
  [
    `${silence} (?<name>[^ /]+)/(?<check>\\S+)(?: (?<time>\\d\\S*).*)?`,
    'Use: rollcall silence add --node NAME --check CHECK --for TIME --reason TEXT',
  ],
  ['maint\\w* (?:list|ls|status)', 'Use: rollcall maint'],
  ['maint\\w* (?:off|disable|stop|end)', 'Use: rollcall maint --disable'],
  ['maint\\w* (?:on|enable|start)(?: \\d\\w*)?', 'Use: rollcall maint --enable'],
  [
    '(?:maint\\w* (?:off|disable|stop|end)|uncordon) (?<name>\\S+)',
    'Use: rollcall maint --disable --node NAME',
  ],
  [
    '(?:maint\\w*(?: on| enable| start)?|drain|cordon|disable|enable) (?<name>\\S+).*',
    'To begin maintenance: rollcall maint --enable --node NAME\nTo end it: rollcall maint --disable --node NAME',
  ],
  [
    '(?:agent )?(?<verb>start|stop|restart|enable|disable|is-active)(?: agent| rollcall)?',
    'The agent is a service of systemd: sudo systemctl VERB rollcall\nTo run it in the foreground: rollcall agent',
  ],
  ['(?:cron|job)\\S* (?:run|exec|wrap)\\b.*', 'Use: rollcall cron-jobs run NAME -- COMMAND'],
  [
    `(?:recheck|reschedule|run|checks run)${name}`,
    'To run a check of this host now: rollcall check run NAME',
  ],
  ['checks? (?:list|ls|all|status)', 'Use: rollcall checks'],
  ['event', 'To list events: rollcall events'],
  ['(?<verb>members|problems|events|targets|cron-jobs) (?:list|ls|all)', 'Use: rollcall VERB'],
  [
    '(?:status|info|top|check|describe|inspect|show|get|hosts?|nodes?|services?)(?: host| node| service| check| status| show)? (?!(?:list|ls|run|test)$)(?<name>\\S+)',
    'For its state: rollcall checks NAME\nFor its past: rollcall history NAME',
  ],
  [
    'logs? (?<name>\\S+)',
    'For its events: rollcall events NAME\nFor the log of an agent: journalctl -u rollcall',
  ],
  [
    '(?<verb>ack|history|checks|problems|events) (?<name>\\S+) (?<check>\\S+)',
    'For one check of a host: rollcall VERB NAME/CHECK',
  ],
  [
    '(?:start|stop|restart) (?<name>\\S+)',
    'rollcall does not start or stop services. To check one now: rollcall check run NAME',
  ],
  ['kv (?:list|ls|keys)\\b.*', 'Use: rollcall kv get --keys'],
  ['ack|why', 'To see what fails: rollcall problems'],
  ['history', 'For the whole cluster: rollcall events --since 24h'],
  ['validate|config (?:check|test|validate)', 'Use: rollcall validate /etc/rollcall.d'],
  ['(?:config|agent) reload', 'Use: rollcall reload'],
  ['backup restore\\b.*', 'Use: rollcall restore FILE'],
  [
    '(?<verb>reload|doctor) \\S+',
    'This command is about one agent. On the host of that agent, run: rollcall VERB',
  ],
  [
    'ui|web|dashboard|login',
    'The web page is at /ui/ of an agent, by default http://127.0.0.1:8500/ui/\nFor a token: rollcall acl token create --viewer',
  ],
];

/**
 * Words with the same meaning. If a command has one of them as a subcommand or option, it is suggested for
 * the others.
 */
const synonyms = [
  'list ls ps status list-peers',
  'read get explain inspect show describe view cat',
  'add create new put set save install',
  'remove delete revoke rm del expire cancel',
  '--node --host --hostname -H',
  '--last --tail --lines --limit -n',
  '--follow --watch -f -w',
  '--for --ttl --expires-ttl --duration --expires -d',
  '--reason --description --comment --message -m',
  '--by --author --user',
  '--status --state --severity',
  '--since --start --from',
  '--until --end --to',
  '--yes --force -y',
  '--dry-run --check --diff -n',
  '--service --unit -u -s',
  '--policy-name --policy',
  '--config --config-dir --config-file',
  '--http-addr --url --address --server',
].map((words) => words.split(' '));

/** Options whose value some commands take as their argument. */
const argumentFlags = '--node --host --service --check --name --id --file --filename --config -f -c'.split(
  ' ',
);

/** Options that stand for another option with a value. */
const optionsWithValue = {
  '--format json': '--json -o -ojson --output',
  '--status critical': '--failed --failing --critical --down',
  '--status failed': '--failed --down',
};

function keysFor(word: string, table: Readonly<Record<string, string>>): string[] {
  return Object.keys(table).filter((key) => table[key]!.split(' ').includes(word));
}

function synonymOf(word: string, known: readonly string[]): string | undefined {
  return synonyms
    .flatMap((words) => (words.includes(word) ? words : []))
    .find((each) => known.includes(each));
}

function leadingWords(argv: readonly string[]): string[] {
  const end = argv.findIndex((word) => word.startsWith('-'));
  return argv.slice(0, end === -1 ? undefined : end);
}

/** Returns the lines that name the command for a known wrong command line, or '' if it is not known. */
export function answerTo(argv: readonly string[]): string {
  const line = leadingWords(argv).join(' ');
  for (const [pattern, answer] of answers) {
    const match = new RegExp(`^(?:${pattern})$`).exec(line);
    if (match === null) continue;
    return answer.replaceAll(/[A-Z]{4,}/g, (word) => quoted(match.groups?.[word.toLowerCase()] ?? word));
  }
  return '';
}

/** Returns the error for a command line whose first word is none of the commands in `known`. */
export function unknownCommandText(argv: readonly string[], known: readonly string[]): string {
  const [first = '', second = '', third] = leadingWords(argv);
  const commandFor = (word: string) => (known.includes(word) ? word : keysFor(word, commandWords)[0]);
  const start = `unknown command "${first}"`;
  // In `get nodes` and `list targets`, the second word says what is wanted.
  const listed = /^(get|list|ls|show)$/.test(first) && third === undefined ? commandFor(second) : undefined;
  const answer = answerTo(argv);
  if (listed === undefined && answer !== '') return `${start}\n${answer}`;
  const near = listed ?? commandFor(first.replace(/^list-/, '')) ?? suggest(first, known);
  return `${start}: ${near === undefined ? 'see rollcall --help' : `did you mean "${near}"?`}`;
}

/**
 * Returns what to type after commander has refused `argv` for `command`, or '' if its message says enough.
 */
export function usageAdvice(
  command: Command,
  { code, message }: CommanderError,
  argv: readonly string[],
): string {
  const usage = `Usage: ${command.createHelp().commandUsage(command)}`;
  if (
    runsProgram(command, argv) &&
    !argv.includes('--') &&
    /^[^-]/.test(command.args[1] ?? '') &&
    !command.args[0]!.startsWith('-')
  )
    return `Write -- before ${command.args[1]}, so that rollcall does not read the options of that program.\n${usage}`;
  const isBeforeProgram =
    command.name() === 'maint' && argv.includes('--for') && /^[^-]/.test(command.args[0] ?? '');
  if (isBeforeProgram) return `Write -- before ${command.args[0]}.\n${usage}`;
  if (code === 'commander.unknownOption') return optionAdvice(command, /'([^'=]*)/.exec(message)![1]!, usage);
  if (code === 'commander.unknownCommand') {
    const known = command.commands.map((inner) => inner.name());
    const near = synonymOf(command.args[0]!, known) ?? suggest(command.args[0]!, known);
    if (near !== undefined) return `Use: ${pathOf(command)} ${near}`;
    return answerTo(argv) || `The commands of ${pathOf(command)} are: ${known.join(', ')}`;
  }
  if (code === 'commander.missingMandatoryOptionValue') {
    // commander reports a missing option before an unknown one, although `--duration` is why `--for` is
    // missing.
    const unknown = command.args.find((word) => word.startsWith('-'))?.split('=')[0];
    if (unknown !== undefined)
      return `There is no option ${unknown}. ${optionAdvice(command, unknown, usage)}`;
    const needed = command.options.filter(({ mandatory }) => mandatory).map(({ flags }) => flags);
    return (command.args.length > 0 && answerTo(argv)) || `${usage} ${needed.join(' ')}`;
  }
  if (code === 'commander.excessArguments' || code === 'commander.missingArgument')
    return answerTo(argv) || `${usage}\n${optionsText(command)}`;
  if (message.includes('--watch [time]'))
    return 'Write a name before --watch, which takes the next word as its time.';
  return message.includes('command-argument') ? answerTo(argv) : '';
}

function optionAdvice(command: Command, flag: string, usage: string): string {
  const known = command.options.map(({ long }) => long!);
  const withValue = keysFor(flag, optionsWithValue).find((text) => {
    const [long, value] = text.split(' ');
    return command.options.some((option) => option.long === long && option.argChoices?.includes(value!));
  });
  const bare = (text: string) => text.replace(/^-+/, '');
  const similar = suggest(bare(flag), known.map(bare));
  const near = withValue ?? synonymOf(flag, known) ?? (similar && `--${similar}`);
  if (near !== undefined) return `Did you mean ${near}?`;
  const value = command.args[command.args.indexOf(flag) + 1] ?? '-';
  if (
    argumentFlags.includes(flag) &&
    command.args[0] === flag &&
    command.registeredArguments.length === 1 &&
    !value.startsWith('-')
  )
    return `Use: ${pathOf(command)} ${quoted(value)}`;
  if (flag === '--since' || flag === '--until')
    return `For a period in the past: rollcall events ${flag} TIME\nFor its uptime: rollcall report ${flag} TIME`;
  const owners = command.commands.filter(({ options }) => options.some(({ long }) => long === flag));
  if (owners.length > 0) return `${flag} is an option of: ${owners.map(pathOf).join(', ')}`;
  return `${usage}\n${optionsText(command)}`;
}

function optionsText(command: Command): string {
  const own = command.options.filter(({ helpGroupHeading }) => helpGroupHeading !== connectionGroup);
  return `Options: ${[...own.map(({ long }) => long), '--help'].join(', ')}`;
}

function pathOf(command: Command): string {
  return command.parent === null ? command.name() : `${pathOf(command.parent)} ${command.name()}`;
}
