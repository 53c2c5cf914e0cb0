/** The server's limits for live documents. */

/** In UTF-16 code units. */
export const TEXT_LENGTH_MAX = 4 * 2 ** 20;
/** All unacknowledged edits may have to travel in one message of 3 MiB, with the list of what was deleted. */
export const UNSENT_SIZE_MAX = 3_000_000;
