/**
 * Prints the software bill of materials (SBOM) of a package, as CycloneDX 1.5.
 *
 *     node sbom.js FOLDER         the npm package, which contains neither its dependencies nor Node.js
 *     node sbom.js FOLDER ARCH    a package for x64 or arm64, with FOLDER/node_modules and FOLDER/bin/node
 *
 * FOLDER has `package.json`, `package-lock.json` and the built `dist`. SOURCE_DATE_EPOCH gives the date, in
 * seconds since 1970.
 *
 * `npm sbom` cannot do this: it knows nothing of Node.js and the web page, and with `--omit dev` it leaves
 * out `yaml`, because a development dependency names that package too.
 */
import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const [root, arch] = process.argv.slice(2);
const manifest = readJson('package.json');
/** The entries of the lock file by folder, such as `node_modules/ws`. */
const locked = readJson('package-lock.json').packages;

function readJson(path) {
  return JSON.parse(readFileSync(join(root, path), 'utf8'));
}

/**
 * The package URL, such as `pkg:npm/%40preact/signals@2.0.0`. It is also the id of a component within the
 * document.
 */
function purlOf(name, version) {
  return `pkg:npm/${name.replace('@', '%40')}${version === undefined ? '' : `@${version}`}`;
}

function npmComponent(name, { version, license, integrity }, description) {
  const purl = purlOf(name, version);
  return {
    type: 'library',
    'bom-ref': purl,
    name,
    version,
    description,
    purl,
    licenses: license && [{ expression: license }],
    hashes: integrity?.startsWith('sha512-')
      ? [
          {
            alg: 'SHA-512',
            content: Buffer.from(integrity.slice('sha512-'.length), 'base64').toString('hex'),
          },
        ]
      : undefined,
  };
}

function lockedComponent(folder, description) {
  return npmComponent(folder.split('node_modules/').at(-1), locked[folder], description);
}

function nodeComponent() {
  const { version } = JSON.parse(readFileSync(new URL('node.json', import.meta.url), 'utf8'));
  const purl = `pkg:generic/node@${version}?arch=${arch}`;
  const program = readFileSync(join(root, 'bin/node'));
  return {
    type: 'platform',
    'bom-ref': purl,
    name: 'node',
    version,
    description: `Node.js, from the npm package node-linux-${arch}. The hash is that of bin/node. LICENSE.node names the libraries in it.`,
    purl,
    cpe: `cpe:2.3:a:nodejs:node.js:${version}:*:*:*:*:*:*:*`,
    licenses: [{ expression: 'MIT' }],
    hashes: [{ alg: 'SHA-256', content: createHash('sha256').update(program).digest('hex') }],
  };
}

/** The packages that are really in `node_modules`, which are fewer than those in the lock file. */
function installedDependencies() {
  return Object.keys(locked)
    .filter((folder) => folder !== '' && existsSync(join(root, folder, 'package.json')))
    .map((folder) => lockedComponent(folder));
}

/** The dependencies of the npm package have no version here, because npm chooses one at each installation. */
function declaredDependencies() {
  return Object.entries(manifest.dependencies).map(([name, range]) =>
    npmComponent(name, {}, `Not in this package: npm installs a version that matches ${range}.`),
  );
}

const components = [
  ...(arch === undefined ? declaredDependencies() : [nodeComponent(), ...installedDependencies()]),
  // agent/package/bundle.js writes this list.
  ...readJson('dist/agent/programs/bundled-packages.json').map((folder) =>
    lockedComponent(folder, 'Bundled into the program.'),
  ),
  // agent/ui/vite.config.js writes this list.
  ...readJson('dist/agent/ui/bundled-packages.json').map((folder) =>
    lockedComponent(folder, 'Bundled into the web page.'),
  ),
];

const document = {
  bomFormat: 'CycloneDX',
  specVersion: '1.5',
  version: 1,
  metadata: {
    timestamp: new Date(Number(process.env.SOURCE_DATE_EPOCH) * 1_000).toISOString(),
    component: { ...npmComponent(manifest.name, manifest, manifest.description), type: 'application' },
  },
  // npm may install one version of a package in several folders, but an id must be unique.
  components: [...new Map(components.map((component) => [component['bom-ref'], component])).values()],
};
console.log(JSON.stringify(document, null, 2));
