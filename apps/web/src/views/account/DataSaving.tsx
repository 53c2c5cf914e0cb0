import { chooseDataSaver, dataSaver } from '../../state/device';
import { useStore } from '../../state/store';
import { Choice } from '../../ui/Field';
import { t } from '../../words/words';
import { Section } from './Section';

const CHOICES = [
  ['auto', t('As set in the browser')],
  ['on', t('Save data')],
  ['off', t('Do not save data')],
] as const;

export function DataSaving() {
  return (
    <Section
      title={t('Data saver')}
      note={t(
        'Shows smaller pictures, loads nothing in advance, and updates offline files only when you ask. Applies to this browser only.',
      )}
    >
      <Choice
        label={t('Data saver')}
        isLabelVisible={false}
        value={useStore(dataSaver)}
        choices={CHOICES}
        onChoose={chooseDataSaver}
      />
    </Section>
  );
}
