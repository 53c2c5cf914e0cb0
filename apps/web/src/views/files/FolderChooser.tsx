import { ChevronRight, FolderPlus } from 'lucide-react';
import { useState } from 'react';
import { withPath, childOf, isSame, namesOf, type Place } from '../../places/place';
import { act } from '../../state/act';
import { useChanges } from '../../state/changes';
import { useFolder } from '../../state/folder';
import { sorted } from '../../state/sorting';
import { Button } from '../../ui/Button';
import { Dialog } from '../../ui/Dialog';
import { Choice } from '../../ui/Field';
import { EntryIcon } from '../../ui/Icons';
import { Name } from '../../ui/Name';
import { Failed, Loading } from '../../ui/States';
import { t } from '../../words/words';
import { NameDialog } from './NameDialog';
import './chooser.css';

const TREES = [
  ['here', t('This shared folder')],
  ['home', t('My files')],
] as const;

interface Props {
  title: string;
  submit: string;
  start: Place;
  /** Allows choosing the starting folder. */
  canStay?: boolean;
  /** Allows going from a shared folder to the user's own files. */
  canLeave?: boolean;
  onClose: () => void;
  onChoose: (folder: Place) => unknown;
}

/** A folder picker. */
export function FolderChooser({
  title,
  submit,
  start,
  canStay = false,
  canLeave = false,
  onClose,
  onChoose,
}: Props) {
  const [place, setPlace] = useState(start);
  const { data, error, refetch } = useFolder(place);
  const folders = sorted(data?.entries.filter(({ kind }) => kind === 'dir') ?? [], {
    by: 'name',
    isDescending: false,
  });
  const names = namesOf(place);
  const changes = useChanges();
  const [isCreating, setCreating] = useState(false);
  if (isCreating) {
    const create = async (name: string) => setPlace((await changes.createFolder(place, name)).place);
    return (
      <NameDialog
        kind="dir"
        title={t('New folder')}
        submit={t('Create')}
        onClose={() => setCreating(false)}
        onName={create}
      />
    );
  }
  return (
    <Dialog title={title} onClose={onClose} isWide>
      <nav className="chooser-path" aria-label={t('Path')}>
        {canLeave && start.ns !== undefined && (
          <Choice
            label={t('Where')}
            isLabelVisible={false}
            value={place.ns === undefined ? 'home' : 'here'}
            choices={TREES}
            onChoose={(tree) => setPlace(tree === 'home' ? { path: '/' } : start)}
          />
        )}
        {[t('Top folder'), ...names].map((name, depth) => (
          <span key={depth}>
            {depth > 0 && <ChevronRight aria-hidden />}
            <button
              type="button"
              aria-current={depth === names.length ? 'location' : undefined}
              onClick={() => setPlace(withPath(place, names.slice(0, depth)))}
            >
              <Name>{name}</Name>
            </button>
          </span>
        ))}
      </nav>
      <ul className="chooser" aria-label={t('Folders')}>
        {error && <Failed error={error} onRetry={refetch} />}
        {data === undefined && !error && <Loading />}
        {data !== undefined && folders.length === 0 && (
          <li className="chooser-none soft">{t('No subfolders')}</li>
        )}
        {folders.map((entry) => (
          <li key={entry.id}>
            <button type="button" onClick={() => setPlace(childOf(place, entry.name))}>
              <EntryIcon {...entry} />
              <Name>{entry.name}</Name>
              <ChevronRight aria-hidden />
            </button>
          </li>
        ))}
      </ul>
      <div className="dialog-footer">
        <Button className="chooser-new" disabled={data === undefined} onClick={() => setCreating(true)}>
          <FolderPlus aria-hidden />
          {t('New folder')}
        </Button>
        <Button onClick={onClose}>{t('Cancel')}</Button>
        <Button
          variant="main"
          disabled={!canStay && isSame(place, start)}
          onClick={() => {
            onClose();
            act(() => onChoose(place));
          }}
        >
          {submit}
        </Button>
      </div>
    </Dialog>
  );
}
