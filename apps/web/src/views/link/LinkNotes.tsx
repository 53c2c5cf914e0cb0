import type { Opened } from '../../api/schema';
import { t } from '../../words/words';

export function senderOf({ owner, owner_name }: Opened): string {
  return owner_name || owner;
}

/** The sender's message, and a warning if the link is used up. */
export function LinkNotes({ target }: { target: Opened }) {
  return (
    <>
      {target.message && (
        <p className="link-note" dir="auto">
          {target.message}
        </p>
      )}
      {target.downloads_left === 0 && target.role !== 'uploader' && (
        <p className="link-note link-used">
          {t('No downloads are left. Ask {who} for more.', { who: senderOf(target) })}
        </p>
      )}
    </>
  );
}
