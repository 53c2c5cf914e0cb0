import { Choice } from '../../ui/Field';
import { chooseLanguage, language, LANGUAGES, t, type Language } from '../../words/words';

const CHOICES = Object.entries(LANGUAGES) as [Language, string][];

/** Reloads the page in the chosen language. */
export function LanguageChoice() {
  return (
    <Choice
      label={t('Language')}
      isLabelVisible={false}
      value={language()}
      choices={CHOICES}
      onChoose={chooseLanguage}
    />
  );
}
