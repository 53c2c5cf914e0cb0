import { useMutation, useQueryClient } from '@tanstack/react-query';
import { useState } from 'react';
import type { Place } from '../../../places/place';
import { refreshFolders } from '../../../state/folder';
import { Button } from '../../../ui/Button';
import { ProblemLine } from '../../../ui/States';
import { t } from '../../../words/words';
import { dropDraft, readDraft, useDraftKey } from './drafts';
import { saveBytes } from './save';

/** Offers the user's draft when the file being edited no longer exists. */
export function LostText({ place }: { place: Place }) {
  const client = useQueryClient();
  const key = useDraftKey(place);
  const [draft] = useState(() => readDraft(key));
  const save = useMutation({
    mutationFn: async (text: string) => {
      await saveBytes(place, new TextEncoder().encode(text), '', 'new');
      dropDraft(key);
      await refreshFolders(client);
    },
  });
  if (draft === undefined) return null;
  return (
    <div className="lost-text">
      <p>{t('Your unsaved draft is still in this browser.')}</p>
      <ProblemLine error={save.error} />
      <Button variant="main" disabled={save.isPending} onClick={() => save.mutate(draft.text)}>
        {t('Save it here again')}
      </Button>
    </div>
  );
}
