/** The names of all fields of plain data, at any depth. */
type FieldsOf<Value> = Value extends readonly (infer Item)[]
  ? FieldsOf<Item>
  : Value extends object
    ? { [Name in keyof Value]-?: string extends Name ? never : Name | FieldsOf<Value[Name]> }[keyof Value]
    : never;

/**
 * Lists the fields of `Value`, at any depth, that need a special treatment. Only the list decides. The type
 * check fails if it has a field that `Value` lacks, or lacks a field whose name fits the pattern `Likely`.
 */
export type FieldList<Value, Likely extends string> = Readonly<
  Record<Extract<FieldsOf<Value>, Likely>, boolean> & Partial<Record<FieldsOf<Value> & string, boolean>>
>;
