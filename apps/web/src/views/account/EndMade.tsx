import { useState } from 'react';
import type { Removal } from '../../api/account';
import type { Device } from '../../api/schema';
import { quoted } from '../../text/text';
import { Choice } from '../../ui/Field';
import { t } from '../../words/words';
import { ConfirmDialog } from './ConfirmDialog';

interface Props {
  device: Device;
  isBusy: boolean;
  error: unknown;
  onSubmit: (removal: Removal) => void;
  onClose: () => void;
}

const SHOWN_COUNT_MAX = 20;
const CHOICES = [
  ['pause', t('End devices and keys, pause links, keep shares')],
  ['end', t('End them all')],
  ['keep', t('Keep them working')],
] as const;

/** Asks whether what a device has made ends with it. */
export function EndMade({ device: { name, made }, onSubmit, ...dialog }: Props) {
  const [choice, choose] = useState<'pause' | 'end' | 'keep'>('pause');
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
      onSubmit={() => onSubmit({ with_made: choice === 'end', keep_made: choice === 'keep' })}
      {...dialog}
    >
      <p>{t('It has made {names}.', { names })}</p>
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
