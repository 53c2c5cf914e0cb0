import { Button } from '../../ui/Button';
import { t } from '../../words/words';
import { Copyable } from '../account/Copyable';

interface Props {
  url: string | null | undefined;
  password: string;
  onClose: () => void;
}

/** A user's initial credentials, which cannot be displayed again. */
export function FirstPassword({ url, password, onClose }: Props) {
  return (
    <>
      <p>{t('Send them one of these. Both are shown only once and work until they choose a password.')}</p>
      {url && <Copyable label={t('Link to set a password')} text={url} />}
      <Copyable label={t('Or a temporary password')} text={password} />
      <div className="dialog-footer">
        <Button variant="main" onClick={onClose}>
          {t('Done')}
        </Button>
      </div>
    </>
  );
}
