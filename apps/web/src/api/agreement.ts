/** Checks the app's types against the OpenAPI document at compile time. */
import type * as schema from './schema';
import type * as types from './types';

/** Only the required, non-null fields, since the document does not distinguish missing from `null`. */
type Core<T> = T extends (infer Each)[]
  ? Core<Each>[]
  : T extends object
    ? { [Key in keyof T]-?: Core<NonNullable<T[Key]>> }
    : T;
type IsCompatible<Ours, Theirs> = Core<Theirs> extends Core<Ours> ? true : false;

export const agreement: [
  IsCompatible<types.Session, schema.Session>,
  IsCompatible<types.Device, schema.Device>,
  IsCompatible<types.Entry, schema.Entry>,
  IsCompatible<types.Listing, schema.Listing>,
  IsCompatible<types.Matches, schema.Matches>,
  IsCompatible<types.Details, schema.Details>,
  IsCompatible<types.Version, schema.FileVersion>,
  IsCompatible<types.Removed, schema.Removed>,
  IsCompatible<types.FileConflict, schema.FileConflict>,
  IsCompatible<types.SharedFolder, schema.SharedFolder>,
  IsCompatible<types.Grant, schema.AccessLine>,
  IsCompatible<Omit<types.ShareLink, 'role'>, schema.Link>,
] = [true, true, true, true, true, true, true, true, true, true, true, true];
