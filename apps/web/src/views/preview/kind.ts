import { fileTypeOf, type FileFormat } from '../../api/file-types';
import type { Entry } from '../../api/schema';

/** The viewer to use for a file; `other` shows only its name. */
export type ViewerKind =
  'picture' | 'video' | 'audio' | 'pdf' | 'office' | 'markdown' | 'table' | 'text' | 'other';

const VIEWERS: Record<Exclude<FileFormat, 'opaque'>, ViewerKind> = {
  plain: 'text',
  markdown: 'markdown',
  table: 'table',
  html: 'text',
  rtf: 'office',
  mail: 'text',
  office: 'office',
  book: 'other',
  pdf: 'pdf',
  picture: 'picture',
  rendered: 'picture',
  raw: 'picture',
  video: 'video',
  audio: 'audio',
};

const MEDIA_TYPES: [RegExp, ViewerKind][] = [
  [/^image\//, 'picture'],
  [/^video\//, 'video'],
  [/^audio\//, 'audio'],
  [/^application\/pdf/, 'pdf'],
  [/^text\/|[/+](json|xml)$/, 'text'],
];

/** A file of unknown type may be text. Only files up to this size are fetched to find out. */
const GUESS_SIZE_MAX = 1_000_000;

export function viewerOf({
  name,
  media_type,
  size,
}: Pick<Entry, 'name' | 'media_type' | 'size'>): ViewerKind {
  // The extension takes precedence: operating systems label CSV as a spreadsheet, and source code as video.
  const format = fileTypeOf(name)?.format;
  if (format !== undefined && format !== 'opaque') return VIEWERS[format];
  const declared = MEDIA_TYPES.find(([pattern]) => pattern.test(media_type))?.[1];
  return declared ?? (format === undefined && size <= GUESS_SIZE_MAX ? 'text' : 'other');
}
