import { useState } from 'react';
import { Button } from '../../../ui/Button';
import { Field } from '../../../ui/Field';
import { t } from '../../../words/words';

/** Prompts for the document's password, which never leaves the browser. */
export function Password({
  isWrong,
  onPassword,
}: {
  isWrong: boolean;
  onPassword: (password: string) => void;
}) {
  const [password, setPassword] = useState('');
  return (
    <form
      className="pdf-password"
      onSubmit={(event) => {
        event.preventDefault();
        onPassword(password);
      }}
    >
      <h2>{t('This document is password-protected')}</h2>
      <Field
        label={t('Document password')}
        type="password"
        autoFocus
        required
        value={password}
        note={isWrong && t('Incorrect password. Try again.')}
        onChange={({ target }) => setPassword(target.value)}
      />
      <Button variant="main" type="submit">
        {t('Open')}
      </Button>
    </form>
  );
}
