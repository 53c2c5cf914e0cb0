import { useMutation, useQueryClient } from '@tanstack/react-query';
import { useCallback, useEffect, useEffectEvent, useRef, useState } from 'react';
import { Problem } from '../../../api/problem';
import { fetchBytes, type Condition } from '../../../api/text';
import type { Entry } from '../../../api/schema';
import { nameOf, parentOf, type Place } from '../../../places/place';
import { goTo } from '../../../places/router';
import { fetchEntry } from '../../../api/files';
import { act } from '../../../state/act';
import { patchFolder, refreshFolders } from '../../../state/folder';
import { keys } from '../../../state/keys';
import { notify, notifyProblem } from '../../../state/notices';
import { quoted } from '../../../text/text';
import { Button } from '../../../ui/Button';
import { ProblemLine } from '../../../ui/States';
import { t } from '../../../words/words';
import { viewerOf } from '../kind';
import { useLeaveGuard } from '../leaving';
import { Tools } from '../Tools';
import { useSaveKey } from '../useKeys';
import { Conflict } from './Conflict';
import { storeCopy } from './copy';
import type { Draft } from './drafts';
import { decode, type Decoded } from './encoding';
import { EditSession } from './EditSession';
import { usePrinting } from './usePrinting';
import { saveBytes } from './save';
import { Unsaved } from './Unsaved';
import './edit.css';

interface Props {
  place: Place;
  entry: Entry;
  original: Decoded;
  /** The draft's storage key. */
  draftKey: string;
  draft: Draft | undefined;
  onEnd: () => void;
}

/** The text editor pane. */
export function EditPane({ place, entry, original, draftKey, draft, onEnd }: Props) {
  const client = useQueryClient();
  const host = useRef<HTMLDivElement>(null);
  const editSession = useRef<EditSession>(undefined);
  usePrinting(place, viewerOf(entry) === 'markdown', () => editSession.current?.read().doc.toString() ?? '');
  const [isChanged, setChanged] = useState(draft !== undefined);
  const [isRecovered, setRecovered] = useState(draft !== undefined);
  /** The navigation that is waiting on the unsaved-changes prompt. */
  const [leave, setLeave] = useState<() => void>();

  const open = useEffectEvent((box: HTMLElement) => {
    const init = { name: entry.name, key: draftKey, original, etag: entry.etag, draft };
    return new EditSession(box, init, setChanged);
  });
  useEffect(() => {
    if (host.current === null) return undefined;
    const opened = open(host.current);
    editSession.current = opened;
    const saveDraft = (event: Event) => {
      if (!opened.saveDraft()) event.preventDefault();
    };
    window.addEventListener('pagehide', saveDraft);
    window.addEventListener('beforeunload', saveDraft);
    return () => {
      window.removeEventListener('pagehide', saveDraft);
      window.removeEventListener('beforeunload', saveDraft);
      opened.close();
    };
  }, []);

  const save = useMutation({
    mutationFn: async (condition: Condition | undefined) => {
      const text = editSession.current;
      if (text === undefined) return;
      const { doc, decoded, bytes, isConverted } = text.read();
      const stored = await saveBytes(
        place,
        bytes,
        entry.media_type,
        condition ?? { is: { etag: text.etag } },
      );
      client.setQueryData(keys.text(place, stored.version), decoded);
      text.markSaved(doc, decoded, stored.etag);
      setRecovered(false);
      const renew = (each: Entry) => (each.name === entry.name ? { ...each, ...stored } : each);
      patchFolder(client, parentOf(place), (entries) => entries.map(renew));
      void refreshFolders(client);
      if (isConverted)
        notify(
          t(
            'This file was converted to UTF-8 because its original encoding does not support some of the characters.',
          ),
        );
    },
  });
  const copy = useMutation({
    mutationFn: async () => {
      const text = editSession.current;
      if (text === undefined) return;
      const other = await storeCopy(place, text.read().bytes, entry.media_type);
      text.discard();
      await refreshFolders(client);
      notify(t('Saved a copy as {name}.', { name: quoted(nameOf(other)) }));
      onEnd();
      goTo({ view: 'preview', place: other });
    },
    onError: notifyProblem,
  });
  const compare = async () => {
    try {
      const theirs = await fetchEntry(place);
      const text = decode(await fetchBytes(place, theirs.version));
      if (text !== undefined) editSession.current?.compare(text, theirs.etag);
      save.reset();
    } catch (error) {
      notifyProblem(error);
    }
  };
  const discard = () => {
    editSession.current?.discard();
    setRecovered(false);
  };

  useSaveKey(() => {
    if (isChanged && !save.isPending) save.mutate(undefined);
  });
  useLeaveGuard(
    useCallback((go) => {
      if (editSession.current?.isChanged) setLeave(() => go);
      else go();
    }, []),
  );

  const hasConflict = save.error instanceof Problem && save.error.code === 'changed';
  return (
    <div className="edit">
      <Tools>
        <span className="edit-state soft" role="status">
          {isChanged ? t('Not saved yet') : save.isSuccess && t('Saved')}
        </span>
        {isChanged ? (
          <Button variant="main" disabled={save.isPending} onClick={() => save.mutate(undefined)}>
            {t('Save')}
          </Button>
        ) : (
          <Button onClick={onEnd}>{t('Done')}</Button>
        )}
      </Tools>
      {isRecovered && isChanged && (
        <p className="edit-note" role="status">
          <span>{t('Your unsaved draft was recovered.')}</span>
          <Button variant="quiet" onClick={discard}>
            {t('Discard draft')}
          </Button>
        </p>
      )}
      {save.error && !hasConflict && (
        <div className="edit-problem">
          <ProblemLine error={save.error} />
          <p className="soft">{t('Your changes are kept in this browser until they are saved.')}</p>
        </div>
      )}
      <div ref={host} className="code" data-moves />
      {hasConflict && (
        <Conflict
          place={place}
          isBusy={save.isPending || copy.isPending}
          onCompare={() => act(compare)}
          onCopy={() => copy.mutate()}
          onReplace={() => save.mutate('any')}
          onClose={() => save.reset()}
        />
      )}
      {leave && (
        <Unsaved
          name={entry.name}
          onClose={() => setLeave(undefined)}
          onDiscard={() => {
            discard();
            leave();
          }}
          onSave={() => {
            setLeave(undefined);
            save.mutate(undefined, { onSuccess: leave });
          }}
        />
      )}
    </div>
  );
}
