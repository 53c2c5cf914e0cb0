import { useState } from 'react';
import { changeProfile } from '../../api/account';
import { notifyProblem } from '../../state/notices';
import { Field } from '../../ui/Field';
import { t } from '../../words/words';

/** Asks a new user for their name. `save` never fails, since the password has changed by then. */
export function useNameQuestion() {
  const [name, setName] = useState('');
  const field = (
    <Field
      label={t('Your name (optional)')}
      value={name}
      onChange={(event) => setName(event.target.value)}
      autoComplete="name"
    />
  );
  const save = async () => {
    if (name.trim() !== '') await changeProfile({ name: name.trim() }).catch(notifyProblem);
  };
  return { field, save };
}
