/** The alert rules and the dashboard, with Prometheus' own tool and the metrics that agents really have. */
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { sampleMetrics } from '../docs/reference/metrics.ts';
import { describeWithPeers } from '../peers.ts';

const folder = fileURLToPath(new URL('../../examples/prometheus/', import.meta.url));
const read = (name: string) => readFileSync(join(folder, name), 'utf8');

interface Panel {
  readonly type: string;
  readonly options: unknown;
  readonly targets: ReadonlyArray<{ readonly expr: string }>;
}
const { panels } = JSON.parse(read('dashboard.json')) as { panels: readonly Panel[] };
const panelQueries = panels.flatMap(({ targets }) => targets.map(({ expr }) => expr));

function promtool(...args: string[]): string {
  return execFileSync('promtool', args, { encoding: 'utf8', cwd: folder, stdio: 'pipe' });
}

describeWithPeers('promtool', ['promtool'], () => {
  test('the configuration is valid, and the rules pass their tests', () => {
    expect(promtool('check', 'config', 'prometheus.yaml')).toContain('SUCCESS');
    expect(promtool('test', 'rules', 'rules.test.yaml')).toContain('SUCCESS');
  });

  test('the queries of the dashboard are valid', () => {
    const rules = panelQueries.map((expr, index) => ({ record: `panel_${index}`, expr }));
    const file = join(temporaryFolder(), 'rules.json');
    writeFileSync(file, JSON.stringify({ groups: [{ name: 'dashboard', rules }] }));
    expect(promtool('check', 'rules', file)).toContain(`${rules.length} rules found`);
  });
});

test('all metrics of the rules and the dashboard exist', async () => {
  const { groups } = parse(read('rules.yaml')) as { groups: { rules: { expr: string }[] }[] };
  const queries = [...groups.flatMap(({ rules }) => rules.map(({ expr }) => expr)), ...panelQueries];
  const used = new Set(queries.flatMap((query) => query.match(/\b(?:rollcall|process)_\w+/g) ?? []));
  const known = new Set(
    Object.values(await sampleMetrics())
      .flat()
      .map(({ name }) => name),
  );
  expect([...used].filter((name) => !known.has(name))).toEqual([]);
  expect(used.size).toBeGreaterThan(20);
});

/** Grafana publishes its schema as TypeScript types, so the compiler is the validator. */
test("the dashboard and the options of its panels match Grafana's schema", () => {
  const temporary = temporaryFolder();
  const modules = join(folder, '../../node_modules');
  symlinkSync(modules, join(temporary, 'node_modules'));
  const optionTypes = ['Stat', 'Table', 'TimeSeries'].map((name) => {
    const type = name.toLowerCase();
    return `import type { Options as ${type} } from '@grafana/schema/dist/esm/raw/composable/${type}/panelcfg/x/${name}PanelCfg_types.gen';`;
  });
  const source = `
    import type { Dashboard } from '@grafana/schema';
    ${optionTypes.join('\n')}
    // JSON has the values of enums, not their members.
    type Json<T> = T extends string ? \`\${T}\` : T extends object ? { [K in keyof T]: Json<T[K]> } : T;
    (${read('dashboard.json')}) satisfies Json<Dashboard>;
    ${panels.map(({ type, options }) => `(${JSON.stringify(options)}) satisfies Json<${type}>;`).join('\n')}`;
  writeFileSync(join(temporary, 'dashboard.ts'), source);
  const args = ['--noEmit', '--strict', '--skipLibCheck', '--lib', 'es2023', 'dashboard.ts'];
  const { status, stdout } = spawnSync(join(modules, '.bin/tsc'), args, { cwd: temporary, encoding: 'utf8' });
  expect({ status, stdout }).toEqual({ status: 0, stdout: '' });
});

function temporaryFolder(): string {
  const path = mkdtempSync(join(tmpdir(), 'rollcall-prometheus-'));
  onTestFinished(() => rmSync(path, { recursive: true }));
  return path;
}
