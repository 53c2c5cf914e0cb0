import { FileUp, FolderUp, Upload } from 'lucide-react';
import { useRef, useState, type ChangeEvent, type SubmitEvent } from 'react';
import type { Opened } from '../../api/schema';
import type { Place } from '../../places/place';
import { act } from '../../state/act';
import { Brand } from '../../ui/Brand';
import { Button } from '../../ui/Button';
import { Field } from '../../ui/Field';
import { Input } from '../../ui/Input';
import { Name } from '../../ui/Name';
import { signedName } from '../../upload/names';
import { merge, pickChosen, pickDropped, type Picked } from '../../upload/pick';
import { UploadsContext, useNewUploads } from '../../upload/useUploads';
import { counted, t } from '../../words/words';
import { useDrop } from '../files/useDrop';
import { useStrayDrops } from '../shell/Shell';
import { UploadPanel } from '../uploads/UploadPanel';
import { useAddUploads } from '../uploads/useAddUploads';
import { LinkNotes, senderOf } from './LinkNotes';

/** Survives a reload, after which an interrupted upload is recognized by its name. */
const NAME_KEY = 'cloudsync.uploader';

interface Props {
  place: Place;
  target: Opened;
}

/** The page of a file request. Visitors add files under their own name, and see nobody else's. */
export function RequestPage(props: Props) {
  useStrayDrops();
  return (
    <UploadsContext value={useNewUploads()}>
      <RequestForm {...props} />
      <UploadPanel />
    </UploadsContext>
  );
}

function RequestForm({ place, target }: Props) {
  const addUploads = useAddUploads();
  const [name, setName] = useState(() => sessionStorage.getItem(NAME_KEY) ?? '');
  // Files that came before the name.
  const [held, setHeld] = useState<Picked>();
  const field = useRef<HTMLInputElement>(null);
  const files = useRef<HTMLInputElement>(null);
  const folder = useRef<HTMLInputElement>(null);
  const add = (picked: Picked[]) => {
    const all = merge([...(held ? [held] : []), ...picked]);
    if (all.files.length + all.folders.length === 0) return;
    if (name.trim() === '') {
      setHeld(all);
      field.current?.focus();
      return;
    }
    sessionStorage.setItem(NAME_KEY, name);
    setHeld(undefined);
    addUploads(place, signed(name, all));
  };
  const onChosen = ({ target: input }: ChangeEvent<HTMLInputElement>) => {
    add([pickChosen(input.files ?? [])]);
    input.value = '';
  };
  const dropProps = useDrop({
    canAdd: true,
    onFiles: (_, data) => act(async () => add([await pickDropped(data)])),
    onEntries: () => undefined,
  });
  const send = (event: SubmitEvent) => {
    event.preventDefault();
    if (held) add([]);
    else files.current?.click();
  };
  const who = senderOf(target);
  return (
    <main className="gate request" {...dropProps(place)}>
      <form className="gate-form" onSubmit={send}>
        <header>
          <Brand />
        </header>
        <h1>
          <Name>{target.name}</Name>
        </h1>
        <p className="soft">{t('{who} asks you for files', { who })}</p>
        <LinkNotes target={target} />
        <Field
          ref={field}
          label={t('Your name')}
          note={
            held ? t('Enter your name to start the upload.') : t('It is added to the names of your files.')
          }
          value={name}
          onChange={(event) => setName(event.target.value)}
          autoComplete="name"
          maxLength={60}
          pattern=".*\S.*"
          required
        />
        {held ? (
          <Button type="submit" variant="main">
            <Upload aria-hidden />
            {t('Upload {items}', { items: counted(held.files.length + held.folders.length, 'item') })}
          </Button>
        ) : (
          <div className="request-zone">
            <p className="wide-only">{t('Drop files and folders here')}</p>
            <Button type="submit" variant="main">
              <FileUp aria-hidden />
              {t('Choose files')}
            </Button>
            <Button onClick={() => field.current?.reportValidity() && folder.current?.click()}>
              <FolderUp aria-hidden />
              {t('Choose a folder')}
            </Button>
          </div>
        )}
        <p className="gate-hint">{t('Other visitors of this page cannot see your files.')}</p>
        <Input
          ref={files}
          type="file"
          multiple
          hidden
          onChange={onChosen}
          aria-label={t('Files to upload')}
        />
        <Input
          ref={folder}
          type="file"
          webkitdirectory=""
          hidden
          onChange={onChosen}
          aria-label={t('Folder to upload')}
        />
      </form>
    </main>
  );
}

/** Only the outermost names are signed, so a folder's contents stay as they are. */
function signed(sender: string, { files, folders }: Picked): Picked {
  const sign = ([first = '', ...rest]: string[]) => [signedName(sender, first), ...rest];
  return {
    files: files.map(({ names, file }) => ({ names: sign(names), file })),
    folders: folders.map(sign),
  };
}
