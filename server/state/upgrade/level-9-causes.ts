import type { StepPart } from './step.ts';

export const causes: StepPart = { formerRules: [] };
