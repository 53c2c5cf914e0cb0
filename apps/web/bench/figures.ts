/** `bench/drivers/browser.py` prints these lines. */
export function report(what: string, value: number, unit: string) {
  const shown = value < 10 && !Number.isInteger(value) ? value.toFixed(1) : value.toFixed(0);
  console.log(`figure ${what}: ${shown} ${unit}`);
}

export function median(values: number[]): number {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)] ?? 0;
}
