/** Removes the lines of a YAML or HCL text that are only a comment. */
export function withoutCommentLines(text: string): string {
  // Each match needs memory, so one match takes many lines.
  return text.replaceAll(/(?:^[ \t]*(?:#|\/\/).*\r?\n?){1,1000}/gm, '');
}
