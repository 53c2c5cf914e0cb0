import { Download, Columns2, Pin, PinOff, RotateCcw } from 'lucide-react';
import { useState, type SubmitEvent } from 'react';
import type { FileVersion } from '../../api/schema';
import { nameOf, type Place } from '../../places/place';
import { quietly } from '../../state/act';
import { downloadFile } from '../../state/downloads';
import { formatSize, initialOf } from '../../text/text';
import { Button, IconButton } from '../../ui/Button';
import { Input } from '../../ui/Input';
import { Name } from '../../ui/Name';
import { t } from '../../words/words';
import { useNames } from '../sharing/useNames';
import { formatMoment } from './moment';
import { useName } from './useName';
import './versions.css';

interface Props {
  file: Place;
  version: FileVersion;
  /** Its time, as exactly as it takes to tell it from the others. */
  label: string;
  isNewest: boolean;
  canChange: boolean;
  isBusy: boolean;
  onRestore: () => void;
  /** Pins the version under a name, or unpins it. Throws on failure. */
  onPin: (name: string | null) => Promise<unknown>;
  /** Undefined if this is the only version. */
  onCompare: (() => void) | undefined;
}

export function VersionRow(props: Props) {
  const { file, version, label, isNewest, canChange, isBusy, onRestore, onPin, onCompare } = props;
  const author = useName(version.author);
  const [isNaming, setNaming] = useState(false);
  return (
    <li>
      <span className="avatar" aria-hidden>
        {initialOf(author)}
      </span>
      <VersionDetails version={version} label={label} isNewest={isNewest} />
      <div className="version-actions">
        {canChange && !isNewest && (
          <Button disabled={isBusy} onClick={onRestore} aria-label={t('Restore')} title={t('Restore')}>
            <RotateCcw aria-hidden />
            <span className="wide-only">{t('Restore')}</span>
          </Button>
        )}
        {onCompare && (
          <IconButton label={t('Compare')} onClick={onCompare}>
            <Columns2 />
          </IconButton>
        )}
        {canChange && version.pin === null && (
          <IconButton
            label={t('Keep forever')}
            aria-expanded={isNaming}
            disabled={isBusy}
            onClick={() => setNaming(!isNaming)}
          >
            <Pin />
          </IconButton>
        )}
        {canChange && version.pin !== null && (
          <IconButton
            label={t('Stop keeping forever')}
            disabled={isBusy}
            onClick={() => quietly(onPin(null))}
          >
            <PinOff />
          </IconButton>
        )}
        <IconButton
          label={t('Download this version')}
          onClick={() => downloadFile(file, nameOf(file), version.version)}
        >
          <Download />
        </IconButton>
      </div>
      {isNaming && <PinForm onPin={onPin} onDone={() => setNaming(false)} />}
    </li>
  );
}

function VersionDetails({ version, label, isNewest }: Pick<Props, 'version' | 'label' | 'isNewest'>) {
  const { committed, size, pin, contributors } = version;
  const logins = contributors.length > 0 ? contributors : [version.author];
  const author = [...new Set(logins.map(useNames(logins)))].join(', ');
  return (
    <div className="rows-text">
      <time title={formatMoment(committed)}>{label}</time>
      <span className="soft">
        {author} · {formatSize(size)}
      </span>
      {(isNewest || pin !== null) && (
        <span className="version-marks">
          {isNewest && <span>{t('Current')}</span>}
          {pin !== null && (
            <span>
              <Pin aria-hidden />
              <Name>{pin}</Name>
            </span>
          )}
        </span>
      )}
    </div>
  );
}

/** Prompts for a pinned version's name. */
function PinForm({ onPin, onDone }: Pick<Props, 'onPin'> & { onDone: () => void }) {
  const [name, setName] = useState('');
  const send = (event: SubmitEvent) => {
    event.preventDefault();
    // On failure the error appears above the list and the field keeps its value.
    quietly(onPin(name.trim()).then(onDone));
  };
  return (
    <form className="version-pin field" onSubmit={send}>
      <Input
        aria-label={t('Version label')}
        placeholder={t('Label, such as “Sent to the printer”')}
        value={name}
        onChange={(event) => setName(event.target.value)}
        pattern=".*\S.*"
        dir="auto"
        autoFocus
        required
      />
      <Button type="submit" variant="main">
        {t('Keep')}
      </Button>
    </form>
  );
}
