import type { StepPart } from './step.ts';

export const pruned: StepPart = { formerRules: [] };
