import { useMutation } from '@tanstack/react-query';
import { useState, type SubmitEvent } from 'react';
import type { Kind } from '../../api/schema';
import { faultOfName } from '../../state/names';
import { Button } from '../../ui/Button';
import { Dialog } from '../../ui/Dialog';
import { Field } from '../../ui/Field';
import { ProblemLine } from '../../ui/States';
import { t } from '../../words/words';

interface Props {
  title: string;
  submit: string;
  kind: Kind;
  /** The current name. Submitting it changes nothing. */
  name?: string;
  proposal?: string;
  onClose: () => void;
  /** Throws if the name is rejected. */
  onName: (name: string) => Promise<void> | void;
}

export function NameDialog({ title, submit, kind, name = '', proposal = name, onClose, onName }: Props) {
  const [typed, setTyped] = useState(proposal);
  const change = useMutation({ mutationFn: async (name: string) => onName(name), onSuccess: onClose });
  const send = (event: SubmitEvent) => {
    event.preventDefault();
    if (typed === name) onClose();
    else change.mutate(typed);
  };
  const fault = typed === name ? undefined : faultOfName({ name: typed, kind });
  return (
    <Dialog title={title} onClose={onClose}>
      <form className="dialog-page-form" onSubmit={send}>
        <Field
          label={t('Name')}
          value={typed}
          onChange={(event) => setTyped(event.target.value)}
          first="stem"
          note={fault}
          spellCheck={false}
          dir="auto"
          required
        />
        <ProblemLine error={change.error} />
        <div className="dialog-footer">
          <Button onClick={onClose}>{t('Cancel')}</Button>
          <Button type="submit" variant="main" disabled={change.isPending || fault !== undefined}>
            {submit}
          </Button>
        </div>
      </form>
    </Dialog>
  );
}
