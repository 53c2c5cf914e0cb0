import { t } from '../../words/words';

/** Says what search misses in a file. */
export function describeGap(gap: string): string {
  switch (gap) {
    case 'embedded':
      return t('Some pictures, attachments or embedded files are not searchable.');
    case 'too_long':
      return t('Only the start of this long file is searchable.');
    case 'damaged':
      return t('This file is damaged, so only a part is searchable.');
    case 'scanned_pages':
      return t('Some pages have no text layer and are not searchable.');
    case 'no_text_layer':
      return t('This file has no text layer, so only its name is searchable.');
    default:
      return t('This file is encrypted, damaged or unsupported, so only its name is searchable.');
  }
}
