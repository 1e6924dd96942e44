import type { StepPart } from './step.ts';

export const secrets: StepPart = { formerRules: [] };
