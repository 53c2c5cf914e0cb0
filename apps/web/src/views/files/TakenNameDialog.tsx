import { useState } from 'react';
import { nameOf, parentOf } from '../../places/place';
import { nameQuestions, type NameAnswer, type NameQuestion } from '../../state/questions';
import { useStore } from '../../state/store';
import { quoted } from '../../text/text';
import { Button } from '../../ui/Button';
import { Dialog } from '../../ui/Dialog';
import { Tick } from '../../ui/Tick';
import { t } from '../../words/words';
import { NameDialog } from './NameDialog';

/** Asks what to do about a taken name, while a move, copy or restore waits. */
export function TakenNameDialog() {
  const [question] = useStore(nameQuestions);
  return question ? <Choices key={question.id} {...question} /> : null;
}

function Choices({
  place,
  kind,
  canReplace,
  others,
  answer,
}: NameQuestion & { answer: (answer: NameAnswer) => void }) {
  const [isForAll, setForAll] = useState(false);
  const [isNaming, setNaming] = useState(false);
  const [name, folder] = [nameOf(place), nameOf(parentOf(place))];
  if (isNaming) {
    return (
      <NameDialog
        kind={kind}
        title={t('Another name')}
        submit={t('Use this name')}
        name={name}
        onClose={() => setNaming(false)}
        onName={(typed) => answer({ choice: 'rename', name: typed })}
      />
    );
  }
  return (
    <Dialog
      title={t('Name already in use')}
      onClose={() => answer({ choice: 'skip', isForAll: true })}
      isWide
    >
      <p>
        {t('{name} already exists in {folder}.', {
          name: quoted(name),
          folder: folder === '' ? t('the top folder') : quoted(folder),
        })}{' '}
        {canReplace && t('Replacing it moves it to the trash.')}
      </p>
      {others > 0 && (
        <Tick
          label={`${t('Apply to all')} (${t('{count} more so far', { count: others })})`}
          isTicked={isForAll}
          onChange={setForAll}
        />
      )}
      <div className="dialog-footer">
        <Button onClick={() => answer({ choice: 'skip', isForAll })}>{t('Skip')}</Button>
        <Button disabled={isForAll} onClick={() => setNaming(true)}>
          {t('Another name')}
        </Button>
        {canReplace && (
          <Button onClick={() => answer({ choice: 'replace', isForAll })}>{t('Replace')}</Button>
        )}
        <Button variant="main" onClick={() => answer({ choice: 'keep-both', isForAll })} data-first>
          {t('Keep both')}
        </Button>
      </div>
    </Dialog>
  );
}
