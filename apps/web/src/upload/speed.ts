/** The averaging window, in seconds. */
const WINDOW = 5;
/** Shorter windows are too noisy. */
const WINDOW_MIN = 0.5;

/** Measures recent throughput. Times are in seconds. */
export class Speed {
  #samples: (readonly [time: number, sent: number])[] = [];

  /** Bytes per second; 0 until there is enough data. */
  at(time: number, sent: number): number {
    const last = this.#samples.at(-1);
    if (last === undefined || time - last[0] >= WINDOW_MIN) {
      const isInWindow = ([then, bytes]: readonly [number, number]) => time - then < WINDOW && bytes <= sent;
      this.#samples = [...this.#samples.filter(isInWindow), [time, sent]];
    }
    const first = this.#samples[0] ?? [time, sent];
    const took = time - first[0];
    return took < WINDOW_MIN ? 0 : (sent - first[1]) / took;
  }
}
