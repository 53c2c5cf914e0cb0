import { Images } from 'lucide-react';
import { useState } from 'react';
import { useMonths } from '../../photos/pages';
import { HOME, isSame, nameOf, withPath, type Place } from '../../places/place';
import { rightsOf } from '../../places/rights';
import { useDetails } from '../../state/folder';
import { useTitle } from '../../state/site';
import { toProblem } from '../../api/problem';
import { Name } from '../../ui/Name';
import { Empty, Failed, Loading } from '../../ui/States';
import { counted, t } from '../../words/words';
import { BackupButton, BackupStatus } from './Backup';
import { PhotoViewer } from './PhotoViewer';
import { Timeline } from './Timeline';
import './photos.css';

/** The photos and videos below a folder, by date. `shown` is the path of the one that is open. */
export function PhotosView({ folder, shown }: { folder: Place; shown: string | undefined }) {
  const { data, error, refetch } = useMonths(folder);
  const details = useDetails(folder).data;
  const [position, setPosition] = useState(0);
  const isHome = isSame(folder, HOME);
  const name = nameOf(folder) || details?.name;
  const title = isHome || !name ? t('Photos') : t('Photos in {folder}', { folder: name });
  useTitle(title);
  const count = data?.months.reduce((sum, month) => sum + month.count, 0) ?? 0;
  const isIndexing = typeof data?.indexing === 'number';
  const isLost = error !== null && (count === 0 || !toProblem(error).isTransient);
  return (
    <section className="pane photos">
      <header className="pane-head">
        <div>
          <h1>
            <Name>{title}</Name>
          </h1>
          <p className="soft" role="status">
            {[count > 0 && !isLost && counted(count, 'item'), isIndexing && t('Reading dates…')]
              .filter(Boolean)
              .join(' · ')}
          </p>
        </div>
        {(isHome || (details && rightsOf(details.role).canChange)) && <BackupButton folder={folder} />}
      </header>
      <BackupStatus />
      {isLost ? (
        <Failed error={error} onRetry={refetch} />
      ) : data === undefined || (count === 0 && isIndexing) ? (
        <Loading />
      ) : count === 0 ? (
        <Empty icon={<Images />} title={t('No photos yet')}>
          {t('Photos and videos from all subfolders appear here, by the date they were taken.')}
        </Empty>
      ) : (
        <Timeline folder={folder} months={data.months} position={position} onOpen={setPosition} />
      )}
      {shown !== undefined && (
        <PhotoViewer
          folder={folder}
          place={withPath(folder, shown.split('/').filter(Boolean))}
          count={count}
          position={position}
          onPosition={setPosition}
        />
      )}
    </section>
  );
}
