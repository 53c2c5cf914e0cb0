/** Chooses between a video's original and its conversion. Pure. */

/** A number is a size of the conversion. */
export type Quality = 'auto' | 'original' | number;

export interface Facts {
  quality: Quality;
  /** Undefined until the server has answered. */
  isConvertible: boolean | undefined;
  /** The browser knows the original's codecs, as far as it has said or shown. */
  isPlayable: boolean;
  /** The original has stalled, or the data saver is on. */
  isLinkScarce: boolean;
  /** The original's, in bits a second. */
  bitRate: number;
  /** The server has been silent for too long. */
  isImpatient: boolean;
}

/** The smallest conversion of a video with less saves nothing. */
const BIT_RATE_MIN = 900_000;

export function sourceOf(facts: Facts): 'none' | 'original' | 'converted' {
  const { quality, isConvertible, isPlayable, isLinkScarce, bitRate, isImpatient } = facts;
  if (isConvertible === undefined) return isImpatient && isPlayable ? 'original' : 'none';
  if (!isConvertible) return 'original';
  if (!isPlayable || typeof quality === 'number') return 'converted';
  return quality === 'auto' && isLinkScarce && bitRate > BIT_RATE_MIN ? 'converted' : 'original';
}
