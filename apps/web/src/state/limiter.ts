/** Runs a limited number of tasks at once, in the order of arrival. */
export class TaskLimiter {
  #free: number;
  #waiting = new Set<() => void>();

  constructor(count: number) {
    this.#free = count;
  }

  /** Runs the task once a slot is free. Rejects instead if `signal` has aborted by then. */
  async take<T>(task: () => Promise<T>, signal: AbortSignal): Promise<T> {
    if (this.#free > 0) this.#free -= 1;
    else await new Promise<void>((start) => this.#waiting.add(start));
    try {
      signal.throwIfAborted();
      return await task();
    } finally {
      const [next] = this.#waiting;
      if (next === undefined) this.#free += 1;
      else this.#waiting.delete(next);
      next?.();
    }
  }
}
