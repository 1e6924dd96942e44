/** Reads the services that a host may register from the command line. */
import { InvalidArgumentError } from 'commander';
import {
  servicePattern,
  servicePatternLengthMax,
  servicePatternRule,
} from '../../../proto/parse/service-pattern.ts';

/**
 * Returns the parser of a repeated option or argument. `example` shows in an error how to give two services.
 */
export function collectServices(example: string) {
  return (value: string, before: readonly string[] = []): readonly string[] => {
    if (value.length > servicePatternLengthMax)
      throw new InvalidArgumentError(`It must have at most ${servicePatternLengthMax} characters.`);
    if (!servicePattern.test(value))
      throw new InvalidArgumentError(`It ${servicePatternRule}. For several services, write: ${example}`);
    return [...before, value];
  };
}
