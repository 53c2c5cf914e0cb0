import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import { toProblem } from '../../api/problem';
import { previewRewind } from '../../api/rewinds';
import type { RewindOrder } from '../../api/schema';
import type { Place } from '../../places/place';
import { ViewLink } from '../../places/router';
import { keys } from '../../state/keys';
import { Button } from '../../ui/Button';
import { Field } from '../../ui/Field';
import { ProblemLine } from '../../ui/States';
import { counted, t } from '../../words/words';
import { toField } from '../history/moment';
import { Chart } from './Chart';
import { Effects } from './Effects';
import { pause } from './pause';
import { orderOf, WhoseChoice, type Whose } from './WhoseChoice';

/** A preview is costly for the server, so moving along the chart must not ask for one per bar. */
const PREVIEW_DELAY_MS = 250;
/** The server may keep more, so an earlier time is still tried. */
const HISTORY_DAYS = 90;
const DAY = 86_400_000;

interface Props {
  place: Place;
  /** The moment to propose. */
  time: number | undefined;
  /** The device of an alarm. */
  suspect: string | undefined;
  isStarting: boolean;
  error: unknown;
  onStart: (order: RewindOrder) => void;
  onClose: () => void;
}

/** Chooses the moment and whose changes to undo, and shows what would change. */
export function Plan({ place, time: proposed, suspect, isStarting, error, onStart, onClose }: Props) {
  const [{ time, typed }, setMoment] = useState(() => momentAt(proposed));
  const [whose, setWhose] = useState<Whose>(suspect === undefined ? 'own' : `device:${suspect}`);
  const order = { ns: place.ns, path: place.path, time, ...orderOf(whose) };
  const preview = useQuery({
    queryKey: keys.rewindPreview(order),
    queryFn: async ({ signal }) => {
      await pause(PREVIEW_DELAY_MS);
      return previewRewind(order, signal).catch((error: unknown) => {
        const isTooEarly =
          toProblem(error).code === 'invalid' && Date.now() - (time ?? 0) > HISTORY_DAYS * DAY;
        if (!isTooEarly) throw error;
        throw toProblem(
          t('The history covers the last {days}. Choose a later time.', {
            days: counted(HISTORY_DAYS, 'day'),
          }),
        );
      });
    },
    enabled: time !== undefined,
    // Nobody should confirm an old preview.
    gcTime: 0,
  });
  const summary = preview.error ? undefined : preview.data;
  return (
    <>
      <Chart place={place} time={time} onChoose={(chosen) => setMoment(momentAt(chosen))} />
      <Field
        label={t('Go back to')}
        type="datetime-local"
        step={1}
        value={typed}
        onChange={(event) => setMoment(typedMoment(event.target.value))}
        note={
          time !== undefined &&
          suspect === undefined && (
            <ViewLink to={{ view: 'past', place, time }} onClick={onClose}>
              {t('View the folder at this point')}
            </ViewLink>
          )
        }
      />
      <WhoseChoice place={place} value={whose} suspect={suspect} onChoose={setWhose} />
      <section className="rewind-part" aria-label={t('What would change')}>
        <h3>{t('What would change')}</h3>
        <p className="soft" role="status">
          {time === undefined && t('Choose the bar where things went wrong, or enter a time.')}
          {preview.isLoading && t('Checking…')}
          {summary?.changes === 0 && t('Nothing would change.')}
          {!!summary?.changes && t('Nothing changes until you confirm, and you can undo it afterwards.')}
        </p>
        {summary && <Effects groups={summary.groups} />}
        <ProblemLine error={preview.error ?? error} />
      </section>
      <div className="dialog-footer">
        <Button onClick={onClose}>{t('Cancel')}</Button>
        <Button variant="main" disabled={!summary?.changes || isStarting} onClick={() => onStart(order)}>
          {t('Rewind')}
        </Button>
      </div>
    </>
  );
}

/** The field shows only seconds, while a proposed time keeps its milliseconds. */
interface Moment {
  time: number | undefined;
  typed: string;
}

function momentAt(time: number | undefined): Moment {
  return { time, typed: time === undefined ? '' : toField(time, 'second') };
}

function typedMoment(typed: string): Moment {
  const time = new Date(typed).getTime();
  return { time: time >= 0 ? time : undefined, typed };
}
