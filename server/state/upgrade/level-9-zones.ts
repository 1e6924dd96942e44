import type { StepPart } from './step.ts';

export const zones: StepPart = { formerRules: [] };
