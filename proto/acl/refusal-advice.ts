/**
 * Tells a person which command helps after a request was refused for lack of rights. The HTTP API has
 * Consul's error messages, which only name the missing permission. The command line and the web page both add
 * this advice.
 */
import { type Permission, type Resource, unnamedResources } from './permission.ts';

/**
 * The command that creates a token. It needs `acl:write`, which root has on the servers of an enrolled
 * cluster.
 */
export const createTokenCommand = 'sudo rollcall acl token create';

/**
 * Matches the message of `Access.denied`. The name is missing if the message has words such as "any node"
 * instead.
 */
const refusalPattern = /lacks permission '(\w+:(?:read|write))'(?: on ("(?:[^"\\]|\\.)*"))?/;

/** The resources that a token from `--viewer` may read. */
export const viewedResources: readonly Resource[] = ['node', 'service', 'agent', 'cursor', 'operator'];

/**
 * Returns the options of `rollcall acl token create` that give the permission which an error message names,
 * such as `--subscriber pager`. Returns '' if the message is about something else.
 */
export function tokenOptionsFor(message: string): string {
  const [, permission, quotedName = '"NAME"'] = refusalPattern.exec(message) ?? [];
  if (permission === undefined) return '';
  const name = quotedName.slice(1, -1).replace(/\\(["\\])/g, '$1');
  const [resource, access] = permission.split(':') as [Resource, string];
  if (access === 'read' && viewedResources.includes(resource)) return '--viewer';
  if (permission === 'cron_job:write') return `--cron-job ${shellWord(name)}`;
  if (permission === 'cursor:write') return subscriberOption(name);
  if (permission === 'service:write') return `--service-identity ${shellWord(name)}`;
  if (permission === 'oncall:write') return '--on-call';
  if (permission === 'definitions:read') return '--reviewer';
  if (permission === 'editor:write') return '--editor';
  // The commands of an operator also read, for example to check the name of a node.
  if (permission === 'operator:write') return `--viewer ${allowOption(permission)}`;
  return allowOption(permission as Permission, unnamedResources.has(resource) ? undefined : name);
}

/** Returns the option for the token of a program that reads events with this cursor, quoted for a shell. */
export function subscriberOption(cursor: string): string {
  return `--subscriber ${shellWord(cursor)}`;
}

/**
 * Returns the option `--allow` for a permission, quoted for a shell. Leave out `name` for permissions that
 * take none.
 */
export function allowOption(permission: Permission, name?: string): string {
  return `--allow ${shellWord(name === undefined ? permission : `${permission}=${name}`)}`;
}

/**
 * Quotes a text if a shell would not pass it on unchanged, because people copy these commands into a root
 * shell.
 */
function shellWord(text: string): string {
  return /^[\w./:=@-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}
