/** Each list's scroll position when the user left it. */
const offsets = new Map<string, number>();

export function remember(name: string | undefined, offset: number) {
  if (name !== undefined) offsets.set(name, offset);
}

export function offsetOf(name: string | undefined): number {
  return (name !== undefined && offsets.get(name)) || 0;
}
