/** Reads the names and addresses of the sites in the output of `nginx -T`. */
import { posix } from 'node:path';
import { isLocal } from './existing-checks.ts';
import { type Site, siteAddress } from './site-lists.ts';

interface Directive {
  readonly words: readonly string[];
  readonly block: Directive[];
}

/** A comment, a quoted word, punctuation or a plain word. Quotes and `#` are special only at the start. */
const tokens = /#[^\n]*|"((?:\\.|[^"\\])*)"|'((?:\\.|[^'\\])*)'|([{};])|((?:\\.|\$\{|[^\s{;\\])+)/gs;
/** A block of Lua, whose braces need not stand alone. It may have three levels of braces inside. */
const luaBlocks = /(_by_lua_block[^{\n]*)\{(?:[^{}]|\{(?:[^{}]|\{(?:[^{}]|\{[^{}]*\})*\})*\})*\}/g;
const includeDepthMax = 10;

/** Returns a site for each name and address of each `server` in `http`. A server without names has ''. */
export function nginxSites(dump: string): Site[] {
  const [, ...parts] = dump.split(/^# configuration file (.+):$/m);
  const files = new Map<string, Directive[]>();
  for (let at = 0; at < parts.length; at += 2) files.set(posix.normalize(parts[at]!), parse(parts[at + 1]!));
  const [main = ''] = files.keys();

  /** Returns the directives with this name in a block and in the files that it includes. */
  const named = (name: string, block: readonly Directive[], depth = 0): Directive[] =>
    block.flatMap((directive) => {
      const [first, path = ''] = directive.words;
      if (first !== 'include' || depth === includeDepthMax) return first === name ? [directive] : [];
      const pattern = globPattern(posix.resolve(posix.dirname(main), path));
      return [...files].flatMap(([file, its]) => (pattern.test(file) ? named(name, its, depth + 1) : []));
    });

  const http = named('http', files.get(main) ?? []).flatMap(({ block }) => block);
  const backendPortOf = (server: Directive[]) => {
    const at = (path: string) =>
      named('location', server).find((its) => its.words.slice(1).join('') === path);
    const root = (at('=/') ?? at('^~/') ?? at('/'))?.block ?? [];
    const [pass] = ['proxy_pass', 'uwsgi_pass'].flatMap((name) => named(name, root));
    const to = pass?.words[1]?.replace(/^\w+:\/\/|\/.*/g, '') ?? '';
    const upstream = named('upstream', http).find(({ words }) => words[1] === to);
    // With several servers, the site still works when one of them has failed.
    const all = upstream ? named('server', upstream.block).map(({ words }) => words[1] ?? '') : [to];
    const { host, port } = siteAddress(all.length === 1 ? all[0]! : '');
    return isLocal(host) ? port : undefined;
  };

  const servers = named('server', http);
  return servers.flatMap(({ block }) => {
    const names = named('server_name', block)
      .flatMap(({ words }) => words.slice(1))
      .flatMap((name) => (name.startsWith('.') ? [name.slice(1), `*${name}`] : name))
      .filter((name) => /[a-z\d*~]/i.test(name));
    const backendPort = backendPortOf(block);
    const listens = named('listen', block).map(({ words }) => words.slice(1));
    return (listens.length === 0 ? [['80']] : listens)
      .filter((words) => !words.includes('quic') && !words[0]?.startsWith('unix:'))
      .map(([address = '']) => siteAddress(address, '0.0.0.0'))
      .flatMap((address) =>
        (names.length === 0 ? [''] : names).map((name) => ({ ...address, name, backendPort })),
      );
  });
}

/** nginx has accepted the text, so this reports no errors. */
function parse(text: string): Directive[] {
  const blocks: Directive[][] = [[]];
  let words: string[] = [];
  for (const [, double, single, mark, plain] of text.replaceAll(luaBlocks, '$1{}').matchAll(tokens)) {
    const word = double ?? single ?? plain;
    if (word !== undefined) words.push(word);
    if (mark === undefined) continue;
    const directive = { words, block: [] };
    words = [];
    if (mark !== '}') blocks.at(-1)!.push(directive);
    else if (blocks.length > 1) blocks.pop();
    if (mark === '{') blocks.push(directive.block);
  }
  return blocks[0]!;
}

function globPattern(glob: string): RegExp {
  const source = glob.replaceAll(/\[[^\]]+\]|\W/g, (part) =>
    part === '*' ? '[^/]*' : part === '?' || part.length > 1 ? '[^/]' : `\\${part}`,
  );
  return new RegExp(`^${source}$`);
}
