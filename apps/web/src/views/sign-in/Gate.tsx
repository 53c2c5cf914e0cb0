import { useId, type ReactNode, type SubmitEvent } from 'react';
import { useTitle } from '../../state/site';
import { Brand } from '../../ui/Brand';
import { Button } from '../../ui/Button';
import { ProblemLine } from '../../ui/States';
import { t } from '../../words/words';
import { LanguageChoice } from '../account/LanguageChoice';
import './gate.css';

interface Props {
  title: string;
  note?: ReactNode;
  error: unknown;
  isBusy: boolean;
  submit: string;
  onSubmit: () => void;
  children: ReactNode;
  after?: ReactNode;
}

/** The layout of the sign-in pages: one prompt, one button. */
export function Gate({ title, note, error, isBusy, submit, onSubmit, children, after }: Props) {
  const id = useId();
  useTitle(title);
  const send = (event: SubmitEvent) => {
    event.preventDefault();
    onSubmit();
  };
  return (
    <main className="gate">
      <form className="gate-form" onSubmit={send} aria-labelledby={id}>
        <Brand />
        <h1 id={id}>{title}</h1>
        {note && <p className="soft">{note}</p>}
        {children}
        <ProblemLine error={error} />
        <Button type="submit" variant="main" disabled={isBusy}>
          {submit}
        </Button>
        {after}
      </form>
      <Foot />
    </main>
  );
}

/** Replaces the form with an explanation when access is not possible. */
export function ClosedGate({ title, children }: { title: string; children: ReactNode }) {
  useTitle(title);
  return (
    <main className="gate">
      <div className="gate-form">
        <Brand />
        <h1>{title}</h1>
        {children}
      </div>
      <Foot />
    </main>
  );
}

function Foot() {
  return (
    <footer className="gate-foot">
      <p>{t('Your files on your own disks')}</p>
      <LanguageChoice />
    </footer>
  );
}
