/**
 * Resolves the go-sockaddr templates that Consul allows in addresses, such as `{{ GetInterfaceIP "eth0" }}`.
 * Only the forms shown in Consul's documentation are supported, and only for IPv4.
 */
import { BlockList, isIPv4 } from 'node:net';
import { isExpected } from '../../../proto/errors.ts';
import { compileRegex } from '../../../proto/filter/regex.ts';
import { isPrivateIPv4 } from '../../../proto/parse/address.ts';
import type { Problems } from '../problems.ts';
import type { HostAddress, HostFacts } from './host-addresses.ts';
import { list, mapValues, type Path, type SourceNode, type SourceObject, scalar } from './source-tree.ts';

export interface TemplateOptions {
  readonly host: HostFacts;
  /** False if only some files are validated, perhaps on another host; a missing address is then a warning. */
  readonly complete: boolean;
}

const addressLists = new Set(['retry_join', 'start_join', 'recursors']);

export function resolveAddressTemplates(
  settings: SourceObject,
  { host, complete }: TemplateOptions,
  problems: Problems,
): SourceObject {
  function visit(tree: SourceObject, path: Path): SourceObject {
    return mapValues(tree, (value, key) => resolve(value, [...path, key]));
  }
  /** Resolves the templates in one value. Returns null if a template cannot be resolved. */
  function resolve(node: SourceNode, path: Path): SourceNode | null {
    if (node.kind === 'map' && path[0] === 'addresses') return visit(node, path);
    if (node.kind === 'list' && addressLists.has(String(path[0]))) {
      return list(
        node.items.flatMap((item, index) => resolveItem(item, [...path, index])),
        node.at,
      );
    }
    if (node.kind !== 'scalar' || typeof node.value !== 'string' || !node.value.includes('{{')) return node;
    let isUsable = true;
    const text = node.value.replaceAll(/\{\{(.*?)\}\}/gs, (whole, expression: string) => {
      const found = tryToEvaluate(expression, host);
      if (typeof found !== 'string') return found.join(' ');
      problems[complete ? 'error' : 'warning'](node.at, path, `${whole} ${found}`);
      isUsable = false;
      return '';
    });
    return isUsable ? scalar(text, node.at) : null;
  }
  /** Resolves one list item. A template that yields several addresses becomes several items. */
  function resolveItem(item: SourceNode, path: Path): SourceNode[] {
    const resolved = resolve(item, path);
    if (resolved === null) return [];
    if (resolved === item || resolved.kind !== 'scalar') return [resolved];
    return String(resolved.value)
      .trim()
      .split(/\s+/)
      .map((address) => scalar(address, item.at));
  }
  return visit(settings, []);
}

/** Evaluates a template expression. Returns the addresses, or an error message. */
function tryToEvaluate(expression: string, host: HostFacts): readonly string[] | string {
  try {
    return evaluate(expression, host);
  } catch (error) {
    if (!isExpected(error)) throw error;
    return `is not valid: ${error.message}`;
  }
}

function evaluate(expression: string, host: HostFacts): readonly string[] | string {
  const [source = [], ...filters] = expression.split('|').map((part) => {
    return [...part.matchAll(/"([^"]*)"|`([^`]*)`|(\S+)/g)].map(([, a, b, c]) => a ?? b ?? c ?? '');
  });
  const [name = '', argument] = source;
  const select = sources[name];
  if (select === undefined) return 'is not supported: write the address';
  let found = host.addresses.filter((one) => one.family === 4 && select(one, argument ?? ''));
  let isList = false;
  for (const [filter, by, value = ''] of filters) {
    if (filter === 'include' && by === 'name') {
      const pattern = compileRegex(value);
      found = found.filter((one) => pattern.test(one.interface));
    } else if (filter === 'include' && by === 'network') {
      found = found.filter(({ address }) => isIn(address, value));
    } else if (filter === 'join' && by === 'address') isList = true;
    else if (filter !== 'attr' || by !== 'address') {
      return `is not supported because of "${filter} ${by}": write the address`;
    }
  }
  if (found.length === 0) return 'matches no IPv4 address of this host';
  if (isList) return found.map(({ address }) => address);
  const preferred = found.filter((one) => one.interface === host.defaultInterface);
  const [first, second] = name !== 'GetAllInterfaces' && preferred.length > 0 ? preferred : found;
  // Refuse to choose between several matches: Consul's choice depends on facts that are not known here.
  if (second) return `matches ${first!.address} and ${second.address}: write the address`;
  return [first!.address];
}

const sources: Readonly<Record<string, (address: HostAddress, argument: string) => boolean>> = {
  GetAllInterfaces: () => true,
  GetInterfaceIP: (one, name) => one.interface === name,
  GetPrivateInterfaces: ({ address }) => isPrivateIPv4(address),
  GetPrivateIP: ({ address }) => isPrivateIPv4(address),
  GetPublicIP: ({ address, loopback }) => !loopback && !isPrivateIPv4(address),
};

function isIn(address: string, network: string): boolean {
  const [base = '', bits = ''] = network.split('/');
  if (!isIPv4(base) || !/^([12]?\d|3[0-2])$/.test(bits)) return false;
  const list = new BlockList();
  list.addSubnet(base, Number(bits));
  return list.check(address);
}
