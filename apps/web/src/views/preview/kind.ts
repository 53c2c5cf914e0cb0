import { RENDERED } from '../../api/thumbnails';
import type { Entry } from '../../api/schema';

/** The viewer to use for a file; `other` shows only its name. */
export type ViewerKind = 'picture' | 'video' | 'audio' | 'pdf' | 'markdown' | 'table' | 'text' | 'other';

/** The extension takes precedence: operating systems label CSV as a spreadsheet, and source code as video. */
const EXTENSIONS: [RegExp, ViewerKind][] = [
  [/\.(md|markdown)$/i, 'markdown'],
  [/\.(csv|tsv)$/i, 'table'],
  [/\.[cm]?tsx?$/i, 'text'],
  [RENDERED, 'picture'],
];

const MEDIA_TYPES: [RegExp, ViewerKind][] = [
  [/^image\//, 'picture'],
  [/^video\//, 'video'],
  [/^audio\//, 'audio'],
  [/^application\/pdf/, 'pdf'],
  [
    /^(text|message)\/|json|xml$|yaml|toml|script|sql|x-(sh|tex|latex|perl|php|httpd-php|csh|subrip)$/,
    'text',
  ],
];

const BINARY =
  /zip|compressed|x-(tar|7z|rar|xz)|^font|^model|officedocument|opendocument|ms-?(word|excel|powerpoint)/;
/** A file of unknown type may be text. Only files up to this size are fetched to find out. */
const GUESS_SIZE_MAX = 1_000_000;

export function viewerOf({
  name,
  media_type,
  size,
}: Pick<Entry, 'name' | 'media_type' | 'size'>): ViewerKind {
  const known =
    EXTENSIONS.find(([extension]) => extension.test(name)) ??
    MEDIA_TYPES.find(([pattern]) => pattern.test(media_type));
  if (known !== undefined) return known[1];
  return !BINARY.test(media_type) && size <= GUESS_SIZE_MAX ? 'text' : 'other';
}
