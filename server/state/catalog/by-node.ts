/** A map with two levels: first the node name, then another key such as a check id. */
export type ByNode<Value> = Map<string, Map<string, Value>>;

export function setIn<Value>(map: ByNode<Value>, node: string, key: string, value: Value): void {
  const inner = map.get(node);
  if (inner === undefined) map.set(node, new Map<string, Value>().set(key, value));
  else inner.set(key, value);
}

/** Deletes a value, and the node's entry with its last value. */
export function deleteIn<Value>(map: ByNode<Value>, node: string, key: string): void {
  const inner = map.get(node);
  if (inner?.delete(key) && inner.size === 0) map.delete(node);
}
