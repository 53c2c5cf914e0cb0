import {
  File,
  FileArchive,
  FileAudio,
  FileCode,
  FileImage,
  FileSpreadsheet,
  FileText,
  FileVideo,
  Link2,
  Presentation,
  type LucideIcon,
} from 'lucide-react';
import { fileTypeOf, type FileCategory, type FileFormat } from '../api/file-types';
import type { Entry } from '../api/schema';
import './icons.css';

/** The logo: a cloud combined with a disk. */
export function Logo() {
  return (
    <svg className="logo" viewBox="0 0 32 32" aria-hidden>
      <rect className="logo-background" width="32" height="32" rx="8" />
      <path d="M9.6 25a6.3 6.3 0 0 1-1.3-12.46 8.3 8.3 0 0 1 15.6-1.04A6.9 6.9 0 0 1 23.3 25z" />
      <path
        className="logo-background"
        d="M10.4 19h7.2a1 1 0 0 1 0 2h-7.2a1 1 0 0 1 0-2zM21.2 20a1.2 1.2 0 1 1 2.4 0 1.2 1.2 0 0 1-2.4 0z"
      />
    </svg>
  );
}

function FolderIcon({ isShared }: { isShared: boolean }) {
  return (
    <svg className="folder-icon" viewBox="0 0 32 28" aria-hidden>
      <path className="folder-back" d="M3 6a3 3 0 0 1 3-3h6l4 4h10a3 3 0 0 1 3 3v12H3z" />
      <rect className="folder-front" x="2" y="9.5" width="28" height="16" rx="3.5" />
      {isShared && (
        <g className="folder-people">
          <circle cx="16" cy="15.2" r="2.3" />
          <path d="M11.5 22.2a4.5 4 0 0 1 9 0z" />
        </g>
      )}
    </svg>
  );
}

/** An icon, the name of its colour, and a sign to draw on it. */
type Look = [LucideIcon, string, string?];

const ICONS: Record<FileCategory, Look> = {
  image: [FileImage, 'image'],
  video: [FileVideo, 'video'],
  audio: [FileAudio, 'audio'],
  archive: [FileArchive, 'archive'],
  spreadsheet: [FileSpreadsheet, 'sheet'],
  code: [FileCode, 'code'],
  document: [FileText, 'text'],
  presentation: [Presentation, 'slides'],
  pdf: [File, 'pdf', 'M8 18.5c2-1.5 4.2-6.3 3.5-8.5-1.5 2.5 2 6.7 5 6.7-2-1.7-6.5 0-8.5 1.8z'],
  other: [File, 'other'],
};

const WORD: Look = [File, 'word', 'M7.5 12l2 6 2.5-5 2.5 5 2-6'];

/** The documents that people tell apart at a glance. */
const DOCUMENT_ICONS: Partial<Record<FileFormat, Look>> = {
  office: WORD,
  rtf: WORD,
  markdown: [File, 'note', 'M8.5 18v-6l3.5 4 3.5-4v6'],
};

function lookOf(name: string): Look {
  const type = fileTypeOf(name);
  if (type === undefined) return ICONS.other;
  return (type.category === 'document' ? DOCUMENT_ICONS[type.format] : undefined) ?? ICONS[type.category];
}

/** An entry's icon, by kind and name. */
export function EntryIcon({ kind, name = '', shared }: Pick<Entry, 'kind'> & Partial<Entry>) {
  if (kind === 'dir') return <FolderIcon isShared={shared ?? false} />;
  const [Icon, style, sign]: Look = kind === 'link' ? [Link2, 'other'] : lookOf(name);
  return (
    <Icon className={`file-icon file-${style}`} aria-hidden>
      {sign && <path d={sign} />}
    </Icon>
  );
}
