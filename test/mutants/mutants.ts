import { accessMutants } from './access-mutants.ts';
import { coreMutants } from './core-mutants.ts';
import { historyMutants } from './history-mutants.ts';
import { livenessMutants } from './liveness-mutants.ts';
import { lockMutants } from './lock-mutants.ts';
import type { Mutant } from './mutant.ts';
import { notifyMutants } from './notify-mutants.ts';
import { pastMutants } from './past-mutants.ts';
import { shellMutants } from './shell-mutants.ts';
import { systemMutants } from './system-mutants.ts';
import { targetMutants } from './target-mutants.ts';

export const mutants: readonly Mutant[] = [
  ...coreMutants,
  ...shellMutants,
  ...pastMutants,
  ...systemMutants,
  ...notifyMutants,
  ...historyMutants,
  ...accessMutants,
  ...livenessMutants,
  ...targetMutants,
  ...lockMutants,
];
