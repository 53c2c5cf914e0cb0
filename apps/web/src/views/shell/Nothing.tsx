import { Compass } from 'lucide-react';
import { HOME } from '../../places/place';
import { ViewLink } from '../../places/router';
import { Empty } from '../../ui/States';
import { t } from '../../words/words';

export function Nothing() {
  return (
    <Empty icon={<Compass />} title={t('Page not found')}>
      <ViewLink to={{ view: 'folder', place: HOME }}>{t('Go to your files')}</ViewLink>
    </Empty>
  );
}
