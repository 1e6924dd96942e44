/**
 * Builds all packages once, unpacks them without root, and runs the program in them. The build works in a
 * copy of the sources, so it leaves `dist/` to the other tests. It needs the npm registry, for Node.js and
 * the dependencies.
 */
import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { cp, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { describeWithPeers } from '../../peers.ts';
import { expectManPages, expectWorkingServer, manifest, repository, shell } from './installation.ts';

interface Component {
  readonly name: string;
  readonly version?: string;
  readonly hashes?: ReadonlyArray<{ readonly content: string }>;
}

const pinnedNode = readJson(join(repository, 'agent/package/node.json'));
const librariesOfThePage = ['@preact/signals', '@preact/signals-core', 'papaparse', 'preact', 'uplot'];

let folder = '';
/** The unpacked tarball. */
let unpacked = '';

function readJson(path: string) {
  return JSON.parse(readFileSync(path, 'utf8'));
}

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'rollcall-packages-'));
  // CI has already built the packages, for the hosts with systemd.
  const built = process.env.ROLLCALL_TEST_PACKAGES;
  if (built) await cp(built, folder, { recursive: true });
  else await shell(repository, 'npm run package -- --fast --output "$OUTPUT"', { OUTPUT: folder });
  await shell(folder, 'tar -xzf rollcall-*-linux-*.tar.gz');
  unpacked = join(folder, `rollcall-${manifest.version}-linux-${process.arch}`);
});

afterAll(() => rm(folder, { recursive: true, force: true }));

test('SHA256SUMS has the checksum of every package', async () => {
  const checked = await shell(folder, 'sha256sum --check SHA256SUMS | cut -d: -f1 | sort');
  expect(checked).toBe(
    await shell(folder, "find . -maxdepth 1 -type f -name 'rollcall*' -printf '%f\\n' | sort"),
  );
});

test('the packages have the manual, but no page for contributors', async () => {
  for (const archive of ['rollcall-[0-9]*.tgz', 'rollcall-*-linux-*.tar.gz']) {
    const files = await shell(folder, `tar -tzf ${archive}`);
    expect(files).toContain('docs/how-to/upgrade.md');
    expect(files).not.toContain('docs/internals');
  }
});

test('the npm package has an SBOM with versions only for the libraries that it contains', async () => {
  const text = await shell(folder, 'tar -xzOf rollcall-[0-9]*.tgz package/dist/sbom.cdx.json');
  const components: Component[] = JSON.parse(text).components;
  const namesOf = (hasVersion: boolean) =>
    components.filter(({ version }) => (version !== undefined) === hasVersion).map(({ name }) => name);
  // esbuild names each bundled CommonJS file in the code.
  const code = await shell(
    folder,
    "tar -xzOf rollcall-[0-9]*.tgz --wildcards '*/programs/*js' '*/chunks/*' | grep -aoE '[{]\"node_modules/(@[^/]+/)?[^/\"]+/' | sort -u",
  );
  const inCode = code.split('\n').map((line) => line.slice('{"node_modules/'.length, -1));
  expect(inCode).toContain('pino');
  expect(namesOf(true)).toEqual(
    expect.arrayContaining([...inCode, 'commander', 'zod', ...librariesOfThePage]),
  );
  const licenses = await shell(
    folder,
    'tar -xzOf rollcall-[0-9]*.tgz package/dist/agent/programs/LICENSES.txt',
  );
  expect(namesOf(true).filter((name) => !licenses.split('\n').includes(name))).toEqual(librariesOfThePage);
  expect(namesOf(false)).toEqual(Object.keys(manifest.dependencies));
});

test('the client runs, and compiles under strict, in a project that has nothing else', async () => {
  const project = await mkdtemp(join(folder, 'project-'));
  await writeFile(join(project, 'package.json'), '{"type": "module"}');
  await writeFile(
    join(project, 'main.ts'),
    `import { connect } from 'rollcall-client';
    const client = connect('http://127.0.0.1:1');
    export async function read() {
      for await (const record of client.events()) {
        // @ts-expect-error This line would compile if the types of the records were lost.
        record.NoSuchKey;
      }
    }
    console.log(typeof client.events);`,
  );
  await shell(project, `npm install --offline --no-audit ../rollcall-client-${manifest.version}.tgz`);
  expect(await shell(project, 'ls node_modules')).toBe('rollcall-client');
  const TSC = join(repository, 'node_modules/.bin/tsc');
  await shell(project, '"$TSC" --strict --module nodenext --target es2022 main.ts', { TSC });
  expect(await shell(project, 'node main.js')).toBe('function');
});

describe('the tarball', () => {
  test('runs a server, and has its man pages', async () => {
    const installation = {
      command: join(unpacked, 'bin/rollcall'),
      root: unpacked,
      node: join(unpacked, 'bin/node'),
    };
    const configurationFiles = await expectWorkingServer(installation, folder);
    expectManPages(unpacked);

    // A new file of `rollcall init` must also be deleted when the Debian package is purged.
    const purgeScript = readFileSync(join(repository, 'agent/package/debian/postrm'), 'utf8');
    expect(configurationFiles.filter((name) => !purgeScript.includes(name))).toEqual([]);
  });

  test('has an SBOM that names exactly its Node.js, its node_modules and the libraries of the web page', async () => {
    const text = readFileSync(join(unpacked, 'sbom.cdx.json'), 'utf8');
    const components: Component[] = JSON.parse(text).components;
    const idOf = ({ name, version }: Component) => `${name}@${version}`;
    const manifests = await shell(
      unpacked,
      "find . -regextype egrep -regex '.*/node_modules/(@[^/]+/)?[^/]+/package.json'",
    );
    const contained = [
      ...manifests.split('\n').map((path) => join(unpacked, path)),
      ...librariesOfThePage.map((name) => join(repository, 'node_modules', name, 'package.json')),
    ].map((path) => idOf(readJson(path)));

    expect(await shell(unpacked, 'bin/node --version')).toBe(`v${pinnedNode.version}`);
    expect(components.map(idOf).sort()).toEqual([...new Set(contained), `node@${pinnedNode.version}`].sort());
    expect(components.find(({ name }) => name === 'node')?.hashes?.[0]?.content).toBe(
      createHash('sha256')
        .update(readFileSync(join(unpacked, 'bin/node')))
        .digest('hex'),
    );
    // A URL would be that of the registry or mirror of the machine that built the package.
    expect(text).not.toContain('://');
  });
});

describeWithPeers('the Debian package', ['dpkg-deb'], () => {
  /** Stands for / of a host. */
  let system = '';

  beforeAll(async () => {
    system = join(folder, 'system');
    await shell(folder, 'dpkg-deb --raw-extract rollcall_*.deb system');
  });

  test('has a command that runs', async () => {
    expect(await shell(system, 'usr/bin/rollcall --version')).toContain(manifest.version);
  });

  test('has the man pages, the SBOM, the files that its service starts, and right checksums', async () => {
    const unit = readFileSync(join(system, 'usr/lib/systemd/system/rollcall.service'), 'utf8');
    const started = unit.match(/\/usr\/\S+/g) ?? [];
    expect(started).toContain('/usr/lib/rollcall/bin/rollcall');
    const manPages = (await shell(unpacked, 'ls dist/share/man/man1'))
      .split('\n')
      .map((name) => `/usr/share/man/man1/${name}.gz`);
    const expected = [
      ...started,
      ...manPages,
      '/usr/lib/systemd/system-generators/rollcall-generator',
      '/usr/lib/systemd/system/rollcall-ping.socket',
      '/usr/lib/systemd/system/rollcall-ping@.service',
      '/usr/lib/systemd/system/rollcall-repair@.service',
      '/usr/lib/systemd/system/rollcall-subscriber@.service',
      '/usr/lib/rollcall/sbom.cdx.json',
      '/usr/lib/rollcall/examples/apply.schema.json',
      '/usr/lib/rollcall/examples/config.schema.json',
    ];
    expect(expected.filter((path) => !existsSync(join(system, path)))).toEqual([]);
    await shell(system, 'md5sum --check --quiet DEBIAN/md5sums');
  });

  describeWithPeers('the RPM package', ['rpmbuild', 'rpm', 'readelf'], () => {
    const query = async (options: string) =>
      (await shell(folder, `rpm --dbpath "$PWD/rpmdb" --query --package ${options} rollcall-*.rpm`)).split(
        '\n',
      );

    test('has the same files, except for the folder of the completion for zsh', async () => {
      const inRpm = (await query("--queryformat '[%{FILEDIGESTS}  %{FILENAMES}\\n]'"))
        // Folders and links have no checksum.
        .filter((line) => !line.startsWith(' '))
        .map((line) => line.replace('  /', '  ').replace('zsh/site-functions', 'zsh/vendor-completions'));
      const inDeb = await shell(system, 'find etc usr -type f -exec sha256sum {} +');
      expect(inRpm.sort()).toEqual(inDeb.split('\n').sort());
    });

    test('keeps every changed file of /etc in an upgrade', async () => {
      const flagged = await query("--queryformat '[%{FILEFLAGS:fflags} %{FILENAMES}\\n]'");
      const conffiles = await shell(system, 'cat DEBIAN/conffiles');
      // "cn" stands for %config(noreplace).
      expect(flagged.filter((line) => line.startsWith('cn '))).toEqual(
        conffiles.split('\n').map((path) => `cn ${path}`),
      );
    });

    test('requires the newest versions of glibc and the C++ library that its Node.js uses', async () => {
      const newest = (prefix: string) =>
        shell(
          unpacked,
          `readelf --version-info bin/node | grep -oE '${prefix}_[0-9.]+' | sort -V | tail -n 1`,
        );
      expect(await query('--requires')).toEqual(
        expect.arrayContaining([
          `libc.so.6(${await newest('GLIBC')})(64bit)`,
          `libstdc++.so.6(${await newest('CXXABI')})(64bit)`,
        ]),
      );
    });
  });
});

test('the build fails if the download of Node.js does not have the pinned checksum', async () => {
  const copy = join(folder, 'wrong-checksum');
  for (const path of ['agent/package', 'package.json'])
    await cp(join(repository, path), join(copy, path), { recursive: true });
  const pinnedNode = JSON.parse(await readFile(join(copy, 'agent/package/node.json'), 'utf8'));
  const integrity = { x64: pinnedNode.integrity.arm64, arm64: pinnedNode.integrity.x64 };
  await writeFile(join(copy, 'agent/package/node.json'), JSON.stringify({ ...pinnedNode, integrity }));

  await expect(shell(copy, 'npm run --silent package')).rejects.toMatchObject({
    stderr: expect.stringContaining('does not have the checksum in agent/package/node.json'),
  });
  expect(existsSync(join(copy, 'dist/package'))).toBe(false);
});
