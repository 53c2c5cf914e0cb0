import { useState } from 'react';
import type { Device } from '../../api/schema';
import { quoted } from '../../text/text';
import { Choice } from '../../ui/Field';
import { t } from '../../words/words';
import { ConfirmDialog } from './ConfirmDialog';

interface Props {
  device: Device;
  isBusy: boolean;
  error: unknown;
  onSubmit: (withMade: boolean) => void;
  onClose: () => void;
}

const SHOWN_COUNT_MAX = 20;
const CHOICES = [
  ['keep', t('Keep them working')],
  ['end', t('End them too')],
] as const;

/** Asks whether what a device has made ends with it. */
export function EndMade({ device: { name, made }, onSubmit, ...dialog }: Props) {
  const [choice, choose] = useState<'keep' | 'end'>('keep');
  const names =
    made
      .slice(0, SHOWN_COUNT_MAX)
      .map((each) => quoted(each))
      .join(', ') + (made.length > SHOWN_COUNT_MAX ? ', …' : '');
  return (
    <ConfirmDialog
      title={t('Sign out {name}', { name: quoted(name) })}
      submit={t('Sign out')}
      isDangerous
      onSubmit={() => onSubmit(choice === 'end')}
      {...dialog}
    >
      <p>{t('It has made {names}. If it was lost or stolen, end these too.', { names })}</p>
      <Choice
        label={t('Its devices, keys, links and shares')}
        value={choice}
        choices={CHOICES}
        onChoose={choose}
      />
      <p>{t('Invited people keep their accounts until an administrator disables them.')}</p>
    </ConfirmDialog>
  );
}
