import { ChevronLeft, ChevronRight, History } from 'lucide-react';
import { useState, type SubmitEvent } from 'react';
import { Input } from '../../ui/Input';
import { t } from '../../words/words';
import { Button } from '../../ui/Button';
import { formatAgo, formatMoment, fromField, quickMoments, toField } from './moment';
import type { Steps } from './steps';

interface Props {
  time: number;
  /** Navigation is disabled until these have loaded. */
  steps: Steps | undefined;
  onChoose: (time: number) => void;
}

/** Shows the selected point in time, with controls to change it. */
export function MomentBar({ time, steps, onChoose }: Props) {
  const { earlier, later } = steps ?? {};
  return (
    <section className="moment" aria-label={t('Point in time')}>
      <div className="moment-line">
        <History aria-hidden />
        <p aria-live="polite">
          <strong>{formatMoment(time)}</strong>
          <span className="soft">{formatAgo(time)}</span>
        </p>
        <div className="moment-steps">
          <Button
            variant="quiet"
            aria-label={t('Earlier change')}
            disabled={!earlier}
            onClick={() => earlier && onChoose(earlier.time)}
          >
            <ChevronLeft aria-hidden />
            <span className="wide-only">{t('Earlier change')}</span>
          </Button>
          <Button
            variant="quiet"
            aria-label={t('Later change')}
            disabled={!later}
            onClick={() => later && onChoose(later.time)}
          >
            <span className="wide-only">{t('Later change')}</span>
            <ChevronRight aria-hidden />
          </Button>
        </div>
      </div>
      <div className="moment-choices">
        {quickMoments().map((quick) => (
          <Button key={quick.label} onClick={() => onChoose(quick.time)}>
            {quick.label}
          </Button>
        ))}
        <MomentField key={time} time={time} onChoose={onChoose} />
      </div>
    </section>
  );
}

/** A date and time field. Applies the value once it is complete. */
function MomentField({ time, onChoose }: Pick<Props, 'time' | 'onChoose'>) {
  const [typed, setTyped] = useState(toField(time));
  const chosen = fromField(typed);
  const send = (event: SubmitEvent) => {
    event.preventDefault();
    if (chosen !== undefined) onChoose(Math.min(chosen, Date.now()));
  };
  return (
    <form className="moment-field" onSubmit={send}>
      <Input
        type="datetime-local"
        aria-label={t('Date and time')}
        value={typed}
        onChange={(event) => setTyped(event.target.value)}
        required
      />
      {typed !== toField(time) && (
        <Button type="submit" variant="main">
          {t('Show')}
        </Button>
      )}
    </form>
  );
}
