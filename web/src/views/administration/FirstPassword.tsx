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
      <p>{t('Send one of these to them. They are shown this once, and work until a password is chosen.')}</p>
      {url && <Copyable label={t('Address where they choose their password')} text={url} />}
      <Copyable label={t('Or the first password')} text={password} />
      <div className="dialog-feet">
        <Button look="main" onClick={onClose}>
          {t('Done')}
        </Button>
      </div>
    </>
  );
}
