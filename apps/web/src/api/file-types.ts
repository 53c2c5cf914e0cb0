import { FILE_TYPES } from './file-type-table';

export type FileCategory = (typeof FILE_TYPES)[number][0];
export type FileFormat = (typeof FILE_TYPES)[number][1];

export interface FileType {
  category: FileCategory;
  format: FileFormat;
  hasThumbnail: boolean;
}

const BY_EXTENSION = new Map<string, FileType>(
  FILE_TYPES.flatMap(([category, format, hasThumbnail, extensions]) =>
    extensions.split(' ').map((extension) => [extension, { category, format, hasThumbnail }]),
  ),
);

/** What a name's extension implies, exactly as on the server. */
export function fileTypeOf(name: string): FileType | undefined {
  const dot = name.lastIndexOf('.');
  return dot < 0 ? undefined : BY_EXTENSION.get(name.slice(dot + 1).toLowerCase());
}
