/** Checks the app's types against the OpenAPI document at compile time. */
import type * as schema from './schema';
import type * as types from './types';

/** Only the required, non-null fields, since the document does not distinguish missing from `null`. */
type Core<T> = T extends (infer Each)[]
  ? Core<Each>[]
  : T extends object
    ? { [Key in keyof T]-?: Core<NonNullable<T[Key]>> }
    : T;
type Agrees<Ours, Theirs> = Core<Theirs> extends Core<Ours> ? true : false;

export const agreement: [
  Agrees<types.Session, schema.Session>,
  Agrees<types.Device, schema.Device>,
  Agrees<types.Entry, schema.Entry>,
  Agrees<types.Listing, schema.Listing>,
  Agrees<types.Matches, schema.Matches>,
  Agrees<types.Details, schema.Details>,
  Agrees<types.Version, schema.FileVersion>,
  Agrees<types.Removed, schema.Removed>,
  Agrees<types.FileConflict, schema.FileConflict>,
  Agrees<types.SharedFolder, schema.SharedFolder>,
  Agrees<types.Grant, schema.AccessLine>,
  Agrees<Omit<types.ShareLink, 'role'>, schema.Link>,
] = [true, true, true, true, true, true, true, true, true, true, true, true];
