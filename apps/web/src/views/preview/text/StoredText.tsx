import { Pencil } from 'lucide-react';
import { useState } from 'react';
import type { Entry } from '../../../api/schema';
import type { Place } from '../../../places/place';
import { formatSize } from '../../../text/text';
import { IconButton } from '../../../ui/Button';
import { Failed, Loading } from '../../../ui/States';
import { t } from '../../../words/words';
import type { ViewerKind } from '../kind';
import { PlainFile } from '../PlainFile';
import { Tools } from '../Tools';
import { useKeys } from '../useKeys';
import { CodePane } from './CodePane';
import { readDraft, useDraftKey } from './drafts';
import { EditPane } from './EditPane';
import { MarkdownPane } from './MarkdownPane';
import { EMBEDDED_PICTURES } from './pictures';
import { TablePane } from './TablePane';
import { usePrinting } from './usePrinting';
import { useText } from './useText';

/** Larger files slow the browser down. */
export const SIZE_MAX = 5_000_000;
/** Without its pictures, which are cheap to render. */
const MARKDOWN_SIZE_MAX = 500_000;

interface Props {
  place: Place;
  entry: Entry;
  viewer: ViewerKind;
  canChange: boolean;
  startsEditing: boolean;
  /** Set if editing happens in the live document instead. */
  onEdit: (() => void) | undefined;
}

/** Shows a file's stored text in the most suitable viewer, and lets the user save a new version of it. */
export function StoredText({ place, entry, viewer, canChange, startsEditing, onEdit }: Props) {
  const draftKey = useDraftKey(place);
  const [draft, setDraft] = useState(() => readDraft(draftKey));
  /** Pin the version being edited, regardless of concurrent changes. */
  const [edited, setEdited] = useState(draft || startsEditing ? entry : undefined);
  const isTooLarge = entry.size > SIZE_MAX && edited === undefined;
  const { data, error, refetch, isPlaceholderData } = useText(place, edited ?? entry, !isTooLarge);
  const canEdit = canChange && Boolean(data) && !isPlaceholderData && edited === undefined;
  const edit = onEdit ?? (() => setEdited(entry));
  useKeys(canEdit ? { e: edit } : {});

  if (isTooLarge) {
    const note = t('Text files over {size} cannot be previewed.', { size: formatSize(SIZE_MAX) });
    return <PlainFile place={place} entry={entry} note={note} />;
  }
  if (data === undefined) return error ? <Failed error={error} onRetry={refetch} /> : <Loading />;
  if (data === null) return <PlainFile place={place} entry={entry} />;
  if (edited !== undefined) {
    const end = () => {
      setDraft(undefined);
      setEdited(undefined);
    };
    return (
      <EditPane place={place} entry={entry} original={data} draftKey={draftKey} draft={draft} onEnd={end} />
    );
  }
  return (
    <>
      {canEdit && (
        <Tools>
          <IconButton label={t('Edit')} aria-keyshortcuts="e" onClick={edit}>
            <Pencil />
          </IconButton>
        </Tools>
      )}
      <ReadOnlyPane place={place} name={entry.name} text={data.text} viewer={viewer} />
    </>
  );
}

function ReadOnlyPane({
  place,
  name,
  text,
  viewer,
}: {
  place: Place;
  name: string;
  text: string;
  viewer: ViewerKind;
}) {
  const isRendered = viewer === 'markdown' && text.replace(EMBEDDED_PICTURES, '').length <= MARKDOWN_SIZE_MAX;
  usePrinting(place, isRendered, () => text);
  if (isRendered) return <MarkdownPane place={place} text={text} />;
  if (viewer === 'table') return <TablePane name={name} text={text} />;
  return <CodePane name={name} text={text} />;
}
