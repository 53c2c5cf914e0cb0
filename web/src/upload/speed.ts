/** The averaging window, in seconds. */
const SPAN = 5;
/** Shorter windows are too noisy. */
const SPAN_MIN = 0.5;

/** Measures recent throughput. Times are in seconds. */
export class Speed {
  #samples: (readonly [time: number, sent: number])[] = [];

  /** Bytes per second; 0 until there is enough data. */
  at(time: number, sent: number): number {
    const last = this.#samples.at(-1);
    if (last === undefined || time - last[0] >= SPAN_MIN) {
      const isOf = ([then, bytes]: readonly [number, number]) => time - then < SPAN && bytes <= sent;
      this.#samples = [...this.#samples.filter(isOf), [time, sent]];
    }
    const first = this.#samples[0] ?? [time, sent];
    const took = time - first[0];
    return took < SPAN_MIN ? 0 : (sent - first[1]) / took;
  }
}
