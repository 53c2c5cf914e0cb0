/** The selected rows of a list, by id. Immutable: every function returns a new selection. */
export interface Selection {
  readonly chosen: ReadonlySet<string>;
  /** The row with keyboard focus. */
  readonly active: string | undefined;
  /** The anchor of a Shift selection. */
  readonly anchor: string | undefined;
}

export const NO_SELECTION: Selection = { chosen: new Set(), active: undefined, anchor: undefined };

export function only(id: string): Selection {
  return { chosen: new Set([id]), active: id, anchor: id };
}

export function toggle(selection: Selection, id: string): Selection {
  const chosen = new Set(selection.chosen);
  if (!chosen.delete(id)) chosen.add(id);
  return { chosen, active: id, anchor: id };
}

/** Selects exactly the rows from the anchor to this one. */
export function extend(selection: Selection, ids: readonly string[], id: string): Selection {
  const anchor = selection.anchor ?? selection.active ?? ids[0];
  const indexes = [anchor === undefined ? -1 : ids.indexOf(anchor), ids.indexOf(id)].map((index) =>
    Math.max(index, 0),
  );
  const chosen = new Set(ids.slice(Math.min(...indexes), Math.max(...indexes) + 1));
  return { chosen, active: id, anchor };
}

export function all(selection: Selection, ids: readonly string[]): Selection {
  return { ...selection, chosen: new Set(ids) };
}

/** Moves the focus without changing the selection. */
export function goTo(selection: Selection, id: string): Selection {
  return { ...selection, active: id, anchor: id };
}

/** Drops rows that no longer exist. Returns the same object if none were dropped. */
export function keep<Row>(selection: Selection, rows: readonly Row[], idOf: (row: Row) => string): Selection {
  if (selection.chosen.size === 0 && selection.active === undefined) return selection;
  const existing = new Set(rows.map(idOf));
  const chosen = [...selection.chosen].filter((id) => existing.has(id));
  const isActivePresent = selection.active === undefined || existing.has(selection.active);
  if (chosen.length === selection.chosen.size && isActivePresent) return selection;
  const active = isActivePresent ? selection.active : undefined;
  return { chosen: new Set(chosen), active, anchor: active };
}
