/** A location: a path in a namespace. */
export interface Place {
  /** The token of the shared link in use, which needs no sign-in. */
  readonly link?: string;
  /** The namespace; defaults to the user's home. */
  readonly ns?: string;
  /** Absolute; `/` is the root. */
  readonly path: string;
}

export const HOME: Place = { path: '/' };

/** The path's components. */
export function namesOf(place: Place): string[] {
  return place.path.split('/').filter((name) => name !== '');
}

/** The last path component; empty for the root. */
export function nameOf(place: Place): string {
  return namesOf(place).at(-1) ?? '';
}

/** Another path in the same namespace. */
export function withPath(place: Place, names: readonly string[]): Place {
  return { ...place, path: `/${names.join('/')}` };
}

export function childOf(place: Place, ...names: string[]): Place {
  return withPath(place, [...namesOf(place), ...names]);
}

/** The parent folder. The root is its own parent. */
export function parentOf(place: Place): Place {
  return withPath(place, namesOf(place).slice(0, -1));
}

/** True when `place` is `folder` or something in it. */
export function isWithin(place: Place, folder: Place): boolean {
  const isSameTree = place.ns === folder.ns && place.link === folder.link;
  return isSameTree && (folder.path === '/' || `${place.path}/`.startsWith(`${folder.path}/`));
}

export function isSame(one: Place, other: Place): boolean {
  return one.path === other.path && isWithin(one, other);
}
