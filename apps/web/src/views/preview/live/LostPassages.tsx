import type { CommentThread } from '../../../api/schema';
import type { Replica } from '../../../collab/Replica';
import { quoted } from '../../../text/text';
import { t } from '../../../words/words';
import { locate } from './passage';
import { usePlainText } from './usePlainText';

/** Names the passages of open threads that the text no longer has. */
export function LostPassages({ replica, threads }: { replica: Replica; threads: readonly CommentThread[] }) {
  const plain = usePlainText(replica.text);
  const quotes = threads.flatMap(({ passage, resolved }) =>
    passage?.quote && !resolved && !locate(replica.doc, passage, () => plain) ? quoted(passage.quote) : [],
  );
  if (quotes.length === 0) return null;
  const values = { quotes: quotes.join(', ') };
  return (
    <p className="edit-note lost-passages">
      <span>
        {quotes.length === 1
          ? t('A commented passage is no longer in the text: {quotes}', values)
          : t('Commented passages are no longer in the text: {quotes}', values)}
      </span>
    </p>
  );
}
