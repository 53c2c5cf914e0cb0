import type { Kind } from '../api/schema';
import { BASE } from './base';
import { withPath, HOME, isSame, namesOf, type Place } from './place';
import { NO_TERMS, readTerms, writeTerms, type Terms } from './terms';

export const ADMINISTRATION_PAGES = [
  'people',
  'groups',
  'teams',
  'services',
  'links',
  'rules',
  'directory',
  'audit',
  'cluster',
  'jobs',
] as const;
export type AdministrationPage = (typeof ADMINISTRATION_PAGES)[number];

/** A folder, or a file in its folder. */
export type PlaceView = { view: 'folder'; place: Place } | { view: 'preview'; place: Place };

/** The view that a URL selects. */
export type View =
  | PlaceView
  /** An item wherever it is now. `guess` is where it was for whoever made the URL. */
  | { view: 'item'; id: string; guess?: PlaceView; thread?: string }
  /** The versions of a file, wherever it is now. */
  | { view: 'versions'; id: string }
  /** A folder as it was at a time, in milliseconds since 1970. */
  | { view: 'past'; place: Place; time: number }
  /** `folder` is the folder that the search can be limited to. */
  | { view: 'search'; folder: Place; terms: Terms }
  /** The timeline below a folder. `shown` is the path of the open picture. */
  | { view: 'photos'; folder: Place; shown?: string }
  /** The objects of an S3 bucket whose keys begin with `prefix`. */
  | { view: 'bucket'; name: string; prefix: string }
  | { view: 'offline' }
  | { view: 'favourites' }
  | { view: 'recent' }
  | { view: 'shared' }
  | { view: 'inbox' }
  | { view: 'links' }
  | { view: 'trash'; place: Place }
  | { view: 'conflicts' }
  | { view: 'account' }
  | { view: 'desktop' }
  /** The approval of a device's sign-in. An empty `code` asks for one. */
  | { view: 'device'; code: string }
  /** With `login`, the page of that account. */
  | { view: 'administration'; page: AdministrationPage; login?: string }
  | { view: 'join' }
  | { view: 'reset' }
  | { view: 'confirm' }
  | { view: 'nothing' };

export function viewOfItem(place: Place, kind: Kind): PlaceView {
  return { view: kind === 'dir' ? 'folder' : 'preview', place };
}

/** The search to open from a view. */
export function searchFrom(view: View): Extract<View, { view: 'search' }> {
  if (view.view === 'search') return view;
  return { view: 'search', folder: view.view === 'folder' ? view.place : HOME, terms: NO_TERMS };
}

/** The URL path of a view, with every name percent-encoded. */
export function addressOf(view: View): string {
  switch (view.view) {
    case 'folder':
      return join(addressOfPlace(view.place));
    case 'preview':
      return join(['look', ...addressOfPlace(view.place)]);
    case 'item':
      if (view.thread !== undefined)
        return `${join(['item', view.id])}?comment=${encodeURIComponent(view.thread)}`;
      return view.guess ? addressOf(view.guess) + idQuery(view.id) : join(['item', view.id]);
    case 'versions':
      return join(['versions', view.id]);
    case 'bucket':
      return join(['bucket', view.name]) + (view.prefix && `?prefix=${encodeURIComponent(view.prefix)}`);
    case 'device':
      return join(['device']) + (view.code && `?code=${encodeURIComponent(view.code)}`);
    case 'past':
      return join(['past', String(view.time), ...addressOfPlace(view.place)]);
    case 'search':
      return (
        join(['search', ...(isSame(view.folder, HOME) ? [] : addressOfPlace(view.folder))]) +
        writeTerms(view.terms)
      );
    case 'photos':
      return (
        join(['photos', ...(isSame(view.folder, HOME) ? [] : addressOfPlace(view.folder))]) +
        (view.shown === undefined ? '' : `?show=${encodeURIComponent(view.shown)}`)
      );
    case 'administration':
      return join(['administration', view.page, ...(view.login === undefined ? [] : [view.login])]);
    case 'trash':
      return join(view.place.ns === undefined ? ['trash'] : ['trash', view.place.ns]);
    case 'nothing':
      return join([]);
    default:
      return join([view.view]);
  }
}

export function idQuery(id: string): string {
  return `?id=${encodeURIComponent(id)}`;
}

function addressOfPlace(place: Place): string[] {
  const { link, ns } = place;
  const start = link !== undefined ? ['s', link] : ns !== undefined ? ['shared', ns] : ['files'];
  return [...start, ...namesOf(place)];
}

/** Parses a URL into a view. `query` includes the leading `?`. */
export function viewOf(pathname: string, query = ''): View {
  const view = viewOfPath(pathname, query);
  const id = new URLSearchParams(query).get('id');
  const isPlace = view.view === 'folder' || view.view === 'preview';
  return id && isPlace && view.place.link === undefined ? { view: 'item', id, guess: view } : view;
}

function viewOfPath(pathname: string, query: string): View {
  const names = split(`${pathname}/`.startsWith(`${BASE}/`) ? pathname.slice(BASE.length) : pathname);
  if (names === null) return { view: 'nothing' };
  const [start, first, ...rest] = names;
  const place = placeOf(names);
  switch (start) {
    case undefined:
      return { view: 'folder', place: withPath({ path: '/' }, []) };
    case 'look': {
      const file = placeOf(names.slice(1));
      return file === undefined ? { view: 'nothing' } : { view: 'preview', place: file };
    }
    case 'item': {
      const thread = new URLSearchParams(query).get('comment');
      return first === undefined
        ? { view: 'nothing' }
        : { view: 'item', id: first, ...(thread && { thread }) };
    }
    case 'versions':
      return first === undefined ? { view: 'nothing' } : { view: 'versions', id: first };
    case 'bucket': {
      const prefix = new URLSearchParams(query).get('prefix') ?? '';
      return first === undefined ? { view: 'nothing' } : { view: 'bucket', name: first, prefix };
    }
    case 'device':
      return { view: 'device', code: new URLSearchParams(query).get('code') ?? '' };
    case 'past': {
      const [folder, time] = [placeOf(rest), Number(first)];
      return folder === undefined || !Number.isSafeInteger(time)
        ? { view: 'nothing' }
        : { view: 'past', place: folder, time };
    }
    case 'search': {
      const folder = placeOf(names.slice(1)) ?? HOME;
      return folder.link === undefined
        ? { view: 'search', folder, terms: readTerms(query) }
        : { view: 'nothing' };
    }
    case 'photos': {
      const [folder, shown] = [placeOf(names.slice(1)) ?? HOME, new URLSearchParams(query).get('show')];
      return folder.link === undefined
        ? { view: 'photos', folder, ...(shown && { shown }) }
        : { view: 'nothing' };
    }
    case 'trash':
      return { view: 'trash', place: first === undefined ? { path: '/' } : { ns: first, path: '/' } };
    case 'administration': {
      const page = ADMINISTRATION_PAGES.find((each) => each === (first ?? 'people'));
      const [login] = rest;
      return page === undefined
        ? { view: 'nothing' }
        : { view: 'administration', page, ...(login && { login }) };
    }
    case 'account':
    case 'confirm':
    case 'conflicts':
    case 'desktop':
    case 'favourites':
    case 'inbox':
    case 'join':
    case 'links':
    case 'offline':
    case 'recent':
    case 'reset':
      return { view: start };
    case 'shared':
      return place === undefined ? { view: 'shared' } : { view: 'folder', place };
    default:
      return place === undefined ? { view: 'nothing' } : { view: 'folder', place };
  }
}

function placeOf([start, first, ...rest]: string[]): Place | undefined {
  if (start === 'files') return withPath({ path: '/' }, first === undefined ? [] : [first, ...rest]);
  if (first === undefined) return undefined;
  if (start === 'shared') return withPath({ ns: first, path: '/' }, rest);
  return start === 's' ? withPath({ link: first, path: '/' }, rest) : undefined;
}

function join(names: string[]): string {
  return `${BASE}/${names.map(encodeURIComponent).join('/')}`;
}

/** `null` if this app could not have produced the URL. */
function split(pathname: string): string[] | null {
  try {
    return pathname
      .split('/')
      .filter((name) => name !== '')
      .map(decodeURIComponent);
  } catch {
    return null;
  }
}
