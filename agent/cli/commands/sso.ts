/** `rollcall sso …`: lets people sign in to the web page with an OpenID Connect provider. */
import { readFile } from 'node:fs/promises';
import { Command, InvalidArgumentError, Option } from 'commander';
import { onCallPolicyName } from '../../../proto/acl/on-call.ts';
import { isSecureUrl, selectorOf } from '../../../proto/acl/sso.ts';
import { messageOf } from '../../../proto/errors.ts';
import { oidcSettings } from '../../../proto/schema/acl.ts';
import type { SsoChange } from '../../api/http/ui/sso-schemas.ts';
import { ensurePolicies, generatePolicies } from '../acl/generated-policies.ts';
import { apiOf, collect, printJson, type SharedOptions, withAgent } from '../common-options.ts';
import { Exit, exitUsage, type Io } from '../terminal.ts';

interface SetOptions extends SharedOptions {
  readonly issuer: string;
  readonly clientId: string;
  readonly clientSecretFile: string;
  readonly clientAuth?: string;
  readonly scope?: readonly string[];
  readonly groupsClaim?: string;
  readonly trustEmail?: boolean;
  readonly viewer?: readonly string[];
  readonly onCall?: readonly string[];
  readonly editor?: readonly string[];
}

const notSetUp = 'Single sign-on is not set up.\n';

export function command(io: Io): Command {
  const sso = new Command().usage('<set|show|remove> [options]');
  const setCommand = sso
    .command('set')
    .description('Test an OpenID Connect provider, and replace all settings and rules.')
    .requiredOption('--issuer <url>', 'URL of the provider', issuerUrl)
    .requiredOption('--client-id <id>', 'client ID of rollcall at the provider')
    .requiredOption('--client-secret-file <file>', 'file with the client secret')
    .option(
      '--viewer <rule>',
      'who may view the web page: group:NAME or email:ADDRESS; may be repeated',
      collectRule,
    )
    .option('--on-call <rule>', 'who may also acknowledge and silence; may be repeated', collectRule)
    .option(
      '--editor <rule>',
      'who may also edit websites, devices and cron jobs; may be repeated',
      collectRule,
    )
    .option('--ca-file <file>', "private CA of the provider; for the agent's CA, set ROLLCALL_CACERT")
    .option(
      '--scope <name>',
      'scope to request instead of profile, email and groups; may be repeated',
      collect,
    )
    .option('--groups-claim <name>', 'claim with the groups, or a JSON pointer to it (default: groups)')
    .option('--trust-email', 'treat addresses as verified if the provider does not say whether they are')
    .addOption(
      new Option('--client-auth <method>', 'how the secret is sent (default: post)').choices([
        'post',
        'basic',
      ]),
    );
  withAgent(setCommand).action((options: SetOptions) => set(options, io));
  withAgent(sso.command('show'))
    .description('Show the settings and rules, without the secret.')
    .action((options: SharedOptions) => show(options, io));
  withAgent(sso.command('remove'))
    .description('Turn single sign-on off, and end its sessions. Other tokens keep working.')
    .action(async (options: SharedOptions) => {
      const Removed = JSON.parse(await apiOf(options, io).delete('/v1/acl/sso')) === true;
      if (options.format === 'json') return printJson(io, { Removed });
      await io.print(Removed ? 'Single sign-on is removed, and its sessions have ended.\n' : notSetUp);
    });
  return sso;
}

function issuerUrl(text: string): string {
  const { error } = oidcSettings.shape.issuer.safeParse(text);
  if (error) throw new InvalidArgumentError('It must be a URL such as https://id.example.com.');
  return text;
}

function collectRule(text: string, before?: readonly string[]): readonly string[] {
  // A comma alone is no mistake, because the name of an LDAP group has commas.
  if (/[,\s](?:group|email):/.test(text)) throw new InvalidArgumentError('Repeat the option for each rule.');
  if (selectorOf(text) === null) throw new InvalidArgumentError('It must be group:NAME or email:ADDRESS.');
  return collect(text, before);
}

async function set({ caFile, ...options }: SetOptions, io: Io): Promise<void> {
  const { viewer = [], onCall = [], editor = [] } = options;
  const Rules = Object.entries({ viewer, [onCallPolicyName]: onCall, editor }).flatMap(([Policy, matches]) =>
    matches.map((Match) => ({ Match, Policy })),
  );
  if (Rules.length === 0)
    throw new Exit(
      exitUsage,
      'say who may sign in with --viewer, --on-call or --editor, as in --viewer group:staff',
    );
  const body = {
    OIDCDiscoveryURL: options.issuer,
    OIDCDiscoveryCACert: caFile === undefined ? '' : await readCertificates(caFile),
    OIDCClientID: options.clientId,
    OIDCClientSecret: await readText('--client-secret-file', options.clientSecretFile),
    OIDCScopes: options.scope?.flatMap((text) => text.match(/[^\s,]+/g) ?? []),
    ClientAuth: options.clientAuth,
    GroupsClaim: options.groupsClaim,
    TrustEmail: options.trustEmail,
    Rules,
  };
  const api = apiOf(options, io);
  await ensurePolicies(api, generatePolicies({ viewer: viewer.length > 0, editor: editor.length > 0 }));
  const change = JSON.parse(await api.put('/v1/acl/sso', {}, JSON.stringify(body))) as SsoChange;
  if (options.format === 'json') return printJson(io, change);
  const { RedirectURI, EndedSessions } = change;
  await io.print(`Single sign-on is set up. Register this redirect URI at the provider:\n  ${RedirectURI}\n`);
  if (EndedSessions > 0)
    await io.print('Everybody has to sign in again, because this change can take rights away.\n');
  if (!isSecureUrl(new URL(RedirectURI)))
    await io.printError('warning: notify.page_url has no HTTPS, so tokens cross the network unencrypted\n');
}

async function show(options: SharedOptions, io: Io): Promise<void> {
  const settings = await apiOf(options, io).json('/v1/acl/sso');
  if (options.format === 'json') return printJson(io, settings);
  const { Config, RedirectURI, Rules } = settings;
  if (Config === null) return io.print(notSetUp);
  const lines = [
    `Issuer:        ${Config.OIDCDiscoveryURL}${Config.OIDCDiscoveryCACert && ' (with a private CA)'}`,
    `Client ID:     ${Config.OIDCClientID}`,
    `Client auth:   ${Config.ClientAuth}`,
    `Redirect URI:  ${RedirectURI || 'none, so nobody can sign in: set notify.page_url'}`,
    `Scopes:        ${Config.OIDCScopes.join(', ') || 'profile, email, and groups if the provider accepts it'}`,
    `Groups claim:  ${Config.GroupsClaim}`,
    `Trust email:   ${Config.TrustEmail ? 'yes' : 'only if the provider says that it is verified'}`,
    'Rules:',
    ...Rules.map(({ Match, Policy }) => `  ${Policy.padEnd(12)} ${Match}`).sort(),
  ];
  await io.print(`${lines.join('\n')}\n`);
}

/** Leaves out everything else in the file, which may also have a private key. */
async function readCertificates(file: string): Promise<string> {
  const found = (await readText('--ca-file', file)).match(
    /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g,
  );
  if (found === null) throw new Exit(exitUsage, `--ca-file: ${file} contains no certificate in PEM format`);
  return found.join('\n');
}

async function readText(option: string, file: string): Promise<string> {
  const text = await readFile(file, 'utf8').catch((error: unknown) => {
    throw new Exit(exitUsage, `${option}: ${messageOf(error)}`);
  });
  if (text.trim() === '') throw new Exit(exitUsage, `${option}: ${file} is empty`);
  return text.trim();
}
