/**
 * `npm run release` and `.ci/publish` with the real gpg and apt, but with empty packages. The scenario `apt`
 * in test/hosts has the real ones.
 */
import { cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { execa } from 'execa';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { read, root } from '../docs/documents.ts';
import { describeWithPeers } from '../peers.ts';
import { createSigningKey } from './signing-key.ts';

describeWithPeers('the workflows', ['actionlint'], () => {
  test('pass actionlint', async () => {
    await execa({ cwd: root })`actionlint .github/workflows/ci.yml .github/workflows/release.yml`;
  });
});

test('the jobs of CI run each part of .ci/run once', () => {
  const jobs: string[] = parse(read('.github/workflows/ci.yml')).jobs.test.strategy.matrix.parts;
  const all = /^all_parts=\((.*)\)$/m.exec(read('.ci/run'))![1]!;
  expect(jobs.join(' ').split(' ').sort()).toEqual(all.split(' ').sort());
});

test.each(['build', 'install'])('the job %s of a release has no secret and no right to write', (name) => {
  const { permissions, jobs } = parse(read('.github/workflows/release.yml'));
  expect(jobs[name].permissions ?? permissions).toEqual({ contents: 'read' });
  expect(JSON.stringify(jobs[name])).not.toMatch(/secrets\.|github\.token|environment/);
});

test('only one job can read the signing key, and it runs no npm, restores no cache and starts no container', () => {
  const { jobs, ...workflow } = parse(read('.github/workflows/release.yml'));
  const { publish, ...others } = jobs;
  expect(JSON.stringify([workflow, others])).not.toMatch(/secrets\b|environment/);
  // Read what an action does before you add it here.
  const allowed = /^actions\/(checkout|download-artifact|upload-pages-artifact|deploy-pages)@/;
  const steps: Array<{ uses?: string; run?: string }> = publish.steps;
  expect(steps.filter(({ uses = '' }) => !allowed.test(uses)).map(({ uses, run }) => uses ?? run)).toEqual([
    '.ci/publish "$RUNNER_TEMP/files" "$RUNNER_TEMP/site"',
  ]);
  expect(publish.container ?? publish.services).toBeUndefined();
});

test.each(['ci', 'release'])('the workflow %s names each action by its commit', (name) => {
  const actions = read(`.github/workflows/${name}.yml`).match(/(?<=uses: )\S+/g)!;
  expect(actions.filter((action) => !/@[0-9a-f]{40}$/.test(action))).toEqual([]);
});

describeWithPeers('a folder of releases', ['apt-get', 'apt-ftparchive', 'gpg', 'gpgv', 'rpmbuild'], () => {
  const release = 'clone/agent/package/release site';
  let base: string;
  let cwd: string;
  let key: Record<string, string>;

  function attempt(script: string) {
    const env = {
      ...key,
      INIT_CWD: cwd,
      SOURCE_DATE_EPOCH: '1700000000',
      PATH: `${cwd}/bin:${process.env.PATH}`,
    };
    return execa('bash', ['-ec', script], { cwd, env, reject: false });
  }

  async function run(script: string): Promise<string> {
    const { exitCode, stdout, stderr } = await attempt(script);
    if (exitCode !== 0) throw new Error(stderr);
    return stdout;
  }

  function setVersion(version: string): void {
    writeFileSync(
      `${cwd}/clone/package.json`,
      JSON.stringify({ ...JSON.parse(read('package.json')), version }),
    );
    writeFileSync(
      `${cwd}/clone/examples/helm/rollcall/Chart.yaml`,
      `version: ${version}\nappVersion: ${version}\n`,
    );
  }

  function fake(program: string, script: string): void {
    writeFileSync(`${cwd}/bin/${program}`, `#!/bin/bash -e\n${script}`, { mode: 0o755 });
  }

  const checksums = (folder: string) => run(`find ${folder} -type f | sort | xargs sha256sum`);

  /** Resolves with the versions that apt finds, after it has downloaded each of them. */
  async function versionsIn(suite: string, arch = 'amd64'): Promise<string[]> {
    const output = await run(`
      cd "$(mktemp -d -p "$PWD")"
      mkdir -p etc/apt var/lib/apt/lists/partial var/cache/apt
      echo 'deb [signed-by=${cwd}/site/rollcall.gpg] copy:${cwd}/site ${suite} main' >etc/apt/sources.list
      printf 'Dir "%s"; APT::Architecture "${arch}"; APT::Sandbox::User "%s";\\n' "$PWD" "$(id -un)" >config
      export APT_CONFIG=config
      apt-get -qq --error-on=any update
      for version in $(apt-cache madison rollcall | cut -d'|' -f2); do
        apt-get -qq download rollcall=$version
        echo $version
      done`);
    return output.split('\n');
  }

  beforeAll(async () => {
    base = mkdtempSync(`${tmpdir()}/rollcall-release-`);
    key = await createSigningKey(`${base}/key`);
    await createSigningKey(`${base}/other-key`);
    cwd = `${base}/first`;
    for (const path of [
      'agent/package/release',
      'agent/package/build-release',
      'agent/package/debian',
      '.ci/publish',
      'examples/helm',
    ])
      cpSync(root + path, `${cwd}/clone/${path}`, { recursive: true });
    cpSync(`${root}test/package/fake-build`, `${cwd}/clone/agent/package/build`);
    for (const name of ['site', 'bin']) mkdirSync(`${cwd}/${name}`);
    setVersion('7.0.0');
    await run('npm --prefix clone run release -- site');
  });

  beforeEach(() => {
    cwd = mkdtempSync(`${base}/test-`);
    cpSync(`${base}/first`, cwd, { recursive: true });
    setVersion('7.1.0');
  });

  afterAll(() => rmSync(base, { recursive: true, force: true }));

  test('keeps the earlier versions, and has prereleases only in their own suite', async () => {
    await run(release);
    setVersion('7.1.0-rc.1');
    await run(release);
    expect(await versionsIn('stable')).toEqual(['7.1.0', '7.0.0']);
    expect(await versionsIn('prerelease', 'arm64')).toEqual(['7.1.0', '7.1.0~rc.1', '7.0.0']);
    expect(await checksums('site')).not.toContain('~');
    expect(readdirSync(`${cwd}/site`)).toEqual(['dists', 'releases', 'rollcall.gpg']);
    expect(await run('gpg --list-packets site/rollcall.gpg')).not.toContain('secret');
  });

  test('accepts a version again only with the same bytes', async () => {
    const before = await checksums('site/releases');
    setVersion('7.0.0');
    await run(`chmod -R go= clone/examples; touch -d yesterday clone/examples/helm/rollcall/*; ${release}`);
    await expect(run(`CONTENT=other ${release}`)).rejects.toThrow('already released with other contents');
    expect(await checksums('site/releases')).toBe(before);
  });

  test('is unchanged after a failed build', async () => {
    const before = await checksums('site');
    await expect(run(`FAILING_ARCH=x64 ${release}`)).rejects.toThrow();
    expect(await checksums('site')).toBe(before);
  });

  test('stays valid if the command is killed before its last step, and the next run completes it', async () => {
    fake('mv', '[[ $1 != */InRelease ]] || kill -KILL 0\nexec /bin/mv "$@"');
    await expect(run(`setsid --fork --wait ${release}`)).rejects.toThrow();
    expect(await run('cat site/dists/stable/main/*/Packages')).toContain('7.1.0');
    expect(await versionsIn('stable')).toEqual(['7.0.0']);
    await run(`rm bin/mv; ${release}`);
    expect(await versionsIn('stable')).toEqual(['7.1.0', '7.0.0']);
  });

  test.each([
    ['ROLLCALL_SIGNING_KEY=', 'ROLLCALL_SIGNING_KEY is not set'],
    ['ROLLCALL_SIGNING_KEY=nobody', 'cannot sign with the key nobody'],
    ['GNUPGHOME=site/keys', 'would be published'],
    ['ln -s $(type -p bash dirname realpath) bin; PATH=$PWD/bin', 'apt-get install apt-utils'],
    ['echo >clone/examples/helm/rollcall/Chart.yaml;', 'must have "version: 7.1.0"'],
    ['flock site', 'another release is being added'],
    ['GNUPGHOME=../other-key', 'no valid signature'],
    ['(cd site/releases/*; echo | tee -a *.deb; sha256sum rollcall* >SHA256SUMS);', 'no valid signature'],
    ['echo | tee -a site/releases/*/*.deb;', 'differ from its signed checksums'],
    ['touch site/releases/7.0.0/.added_amd64.deb;', 'differ from its signed checksums'],
    ['mkdir site/releases/7.0.0/added;', 'differ from its signed checksums'],
    ['mv site/releases/{7.0.0,7.0.1};', 'another version than its name says'],
  ])('the command stops before the build after: %s', async (prefix, message) => {
    expect(await attempt(`${prefix} ${release}`)).toMatchObject({
      failed: true,
      stdout: expect.not.stringContaining('fake build'),
      stderr: expect.stringContaining(message),
    });
  });

  describe('on GitHub', () => {
    const publish = (variables = '') =>
      run(`rm -rf site files
        clone/agent/package/build-release files
        # The step that has the key must not build.
        mv clone/agent/package/build{,.off}
        trap 'mv clone/agent/package/build{.off,}' EXIT
        export ROLLCALL_SECRET_KEY=$(gpg --armor --export-secret-keys)
        GITHUB_REPOSITORY=Owner/rollcall GITHUB_REF_NAME=v7.1.0 ${variables} clone/.ci/publish files site`);

    beforeEach(async () => {
      await run('mkdir github; mv site/releases/7.0.0 github/v7.0.0');
      fake('npm', 'exit 1');
      fake('docker', 'exit 1');
      fake(
        'gh',
        `cd ${cwd}/github
        case $2 in
          "$FAILING") echo 'HTTP 502' >&2; exit 1 ;;
          list) ls --reverse ;;
          download) mkdir -p "$5"; cp "$3"/* "$5" ;;
          create) mkdir "$3"; for file; do [[ $file != /* ]] || cp "$file" "$3"; done ;;
        esac`,
      );
    });

    test('a tag is published once, and each run gives Pages the whole repository', async () => {
      await publish();
      await publish();
      expect(await run('ls github')).toBe('v7.0.0\nv7.1.0');
      expect(await versionsIn('stable')).toEqual(['7.1.0', '7.0.0']);
      expect(await checksums('site')).not.toContain('.tgz');
    });

    test('the first release needs no earlier one', async () => {
      await run('rm -r github/*');
      await publish();
      expect(await versionsIn('stable')).toEqual(['7.1.0']);
    });

    test.each([
      ['FAILING=list', 'HTTP 502'],
      ['FAILING=download', 'HTTP 502'],
      ['GITHUB_REF_NAME=v7.2.0', 'package.json has version 7.1.0'],
      ['ROLLCALL_SECRET_KEY=', 'ROLLCALL_SECRET_KEY is not set'],
    ])('nothing is published with %s', async (variables, message) => {
      await expect(publish(variables)).rejects.toThrow(message);
      expect(await run('ls github')).toBe('v7.0.0');
    });
  });
});
