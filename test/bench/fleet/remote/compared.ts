/** Runs the `bench:fleet` of another checkout, from version 1.1.0 on, and reads the figures from its output. */
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { endWithThisProcess } from '../../../launcher/program.ts';
import { type Figures, figureKinds } from './figures.ts';

export async function figuresOf(checkout: string, args: readonly string[]): Promise<Figures> {
  // Some releases run the source of the benchmark, and others a compiled file.
  const { scripts } = JSON.parse(readFileSync(`${checkout}/package.json`, 'utf8'));
  const program = `${checkout}/${scripts['bench:fleet'].split(' ').at(-1)}`;
  const child = spawn(process.execPath, [program, ...args], { stdio: ['ignore', 'pipe', 'inherit'] });
  endWithThisProcess(child);
  const figures: Figures = {};
  let phase = '';
  for await (const line of createInterface({ input: child.stdout })) {
    console.log(`  ${checkout}: ${line}`);
    phase = /^(\w+):$/.exec(line)?.[1] ?? phase;
    // Version 1.1.0 has these two figures only in the lines of their phases.
    const [, burstS] = /^ {2}critical after (\S+) s/.exec(line) ?? [];
    if (burstS !== undefined) figures.burstS = Number(burstS);
    const [, latestMs] = /leads in term .* max (\d+)\)$/.exec(line) ?? [];
    if (phase === 'rolling' && latestMs !== undefined) figures.rollingS = Number(latestMs) / 1_000;
    for (const [kind, { text }] of Object.entries(figureKinds))
      if (line.startsWith(`${text}: `))
        figures[kind as keyof Figures] = Number.parseFloat(line.slice(text.length + 2));
  }
  return figures;
}
