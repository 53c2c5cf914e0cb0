import { Database } from 'lucide-react';
import type { BucketLine } from '../../api/schema';
import { ViewLink } from '../../places/router';
import { t } from '../../words/words';
import './buckets.css';

/** The S3 buckets that the user owns or has a role in. */
export function Buckets({ buckets }: { buckets: readonly BucketLine[] }) {
  if (buckets.length === 0) return null;
  return (
    <>
      <h2 className="buckets-title">{t('S3 buckets')}</h2>
      <ul className="shared" aria-label={t('S3 buckets')}>
        {buckets.map(({ name, owner }) => (
          <li key={name}>
            <ViewLink to={{ view: 'bucket', name, prefix: '' }}>
              <Database aria-hidden />
              <span className="rows-text">
                <span>{name}</span>
                <span className="soft">{owner}</span>
              </span>
            </ViewLink>
          </li>
        ))}
      </ul>
    </>
  );
}
