/**
 * Advice to print after common errors. The HTTP API uses Consul's error messages, which do not say what to
 * do.
 */

import { createTokenCommand, tokenOptionsFor } from '../../../proto/acl/refusal-advice.ts';

const advice: ReadonlyArray<readonly [RegExp, string]> = [
  [
    /anonymous token is used/,
    'On an enrolled host, run the command as the user who enrolled it, usually with sudo.\nOtherwise set a token with --token, --token-file or ROLLCALL_HTTP_TOKEN.',
  ],
  [
    /^The token is unknown/,
    'Use the secret of the token (SecretID), and not its ID. A token in CONSUL_HTTP_TOKEN is used too.',
  ],
  [/^it is the last voter/, 'The only server cannot leave. To stop it, run `sudo systemctl stop rollcall`.'],
  [
    /^Invalid Node: name a Node/,
    "Use --node, --service, --check, --tag or --label. To silence everything, use --node '*'.",
  ],
  [/^--token-file: EACCES/, 'Run the command with sudo, or as the owner of the file.'],
  [
    /^ExpirationTime cannot be more/,
    'For a longer time, leave out --expires-ttl, and delete the token later with `rollcall acl token delete`.',
  ],
  [
    /^no server has a connection to the agent of/,
    'Start that agent first. To stop the notifications about a host that is off, use `rollcall silence add`.',
  ],
  [
    // Only a remote agent connects to a URL. It has no gossip to fall back on.
    /^No server is reachable: cannot connect to https?:/,
    '`rollcall checks --local` works without a server.',
  ],
  [
    /^No (cluster leader|server is reachable)/,
    '`sudo rollcall doctor` shows the cause. Without a leader, use `rollcall top`,\n`members`, `checks --local`, `events --local`, or --stale where it exists.',
  ],
];

/**
 * Returns the advice for an error message, or '' if there is none. After a refusal for lack of rights, it has
 * the command that creates a suitable token, with `tokenOptions` as its options.
 */
export function adviceFor(message: string, tokenOptions = tokenOptionsFor(message)): string {
  const general = advice.find(([pattern]) => pattern.test(message))?.[1] ?? '';
  if (tokenOptions === '') return general;
  // A token that may create tokens has all rights in effect, so do not suggest creating one.
  const rights = tokenOptions.startsWith('--allow acl:')
    ? 'Run the command on a server with sudo, or pass a management token with --token-file.'
    : `On a server, sudo gives all rights. For other hosts and users, create a token there, and pass its file with --token-file:\n  ${createTokenCommand} ${tokenOptions} --secret-file FILE`;
  return general === '' ? rights : `${general}\n${rights}`;
}
