import { CircleAlert, LoaderCircle } from 'lucide-react';
import type { ReactNode } from 'react';
import { toProblem } from '../api/problem';
import { t } from '../words/words';
import { Button } from './Button';
import './states.css';

export function Loading({ label = t('Loading') }: { label?: string }) {
  return (
    <div className="state" role="status">
      <LoaderCircle className="state-spinner" aria-hidden />
      <span className="unseen">{label}</span>
    </div>
  );
}

/** The empty state of a list. */
export function Empty({ icon, title, children }: { icon: ReactNode; title: string; children?: ReactNode }) {
  return (
    <div className="state">
      <span className="state-icon" aria-hidden>
        {icon}
      </span>
      <h2>{title}</h2>
      <div className="soft">{children}</div>
    </div>
  );
}

/** Why a page or list cannot be shown. */
export function Failed({ error, onRetry }: { error: unknown; onRetry?: () => unknown }) {
  const { message, isAccessEnded } = toProblem(error);
  return (
    <div className="state" role="alert">
      <span className="state-icon state-problem" aria-hidden>
        <CircleAlert />
      </span>
      <h2>{isAccessEnded ? t('You no longer have access') : t('Unable to load')}</h2>
      <p className="soft">{message}</p>
      {onRetry && <Button onClick={() => onRetry()}>{t('Try again')}</Button>}
    </div>
  );
}

/** A form's error, shown beside its button. */
export function ProblemLine({ error }: { error: unknown }) {
  if (!error) return null;
  return (
    <p className="problem-line" role="alert">
      <CircleAlert aria-hidden />
      {toProblem(error).message}
    </p>
  );
}
