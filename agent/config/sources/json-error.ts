import { type ParseError, parse, printParseErrorCode } from 'jsonc-parser';

export interface JsonError {
  /** Offset in the text. */
  readonly position: number;
  readonly message: string;
}

const messages: Readonly<Record<string, string>> = {
  InvalidNumberFormat: 'invalid number',
  PropertyNameExpected: 'expected a key in double quotes',
  ValueExpected: 'expected a value',
  ColonExpected: 'expected a colon',
  CommaExpected: 'expected a comma',
  CloseBraceExpected: 'expected a comma or }',
  CloseBracketExpected: 'expected a comma or ]',
  EndOfFileExpected: 'expected the end of the file',
  InvalidCommentToken: 'JSON has no comments',
  UnexpectedEndOfString: 'a string has no closing quote',
  InvalidUnicode: 'invalid Unicode escape',
  InvalidEscapeCharacter: 'invalid escape in a string',
  InvalidCharacter: 'control character in a string',
};

/**
 * Finds the first syntax error in a text, or returns null for valid JSON. It uses a second parser, because
 * `JSON.parse` often reports no position.
 */
export function findJsonError(text: string, allowTrailingComma = false): JsonError | null {
  try {
    JSON.parse(text);
    return null;
  } catch {
    const errors: ParseError[] = [];
    parse(text, errors, { disallowComments: true, allowTrailingComma });
    const [first] = errors;
    if (first === undefined && allowTrailingComma) return null;
    if (first === undefined) return { position: 0, message: 'syntax error' };
    return {
      position: first.offset,
      message: messages[printParseErrorCode(first.error)] ?? 'unexpected character',
    };
  }
}
