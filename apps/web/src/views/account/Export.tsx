import { downloadExport } from '../../state/downloads';
import { Button } from '../../ui/Button';
import { t } from '../../words/words';
import { Section } from './Section';

/** Offers all that the user owns as one archive. */
export function Export() {
  return (
    <Section
      title={t('Your data')}
      note={t('A ZIP archive with your account data, files, older versions, trash and comments.')}
    >
      <Button onClick={() => downloadExport()}>{t('Download all your data')}</Button>
    </Section>
  );
}
