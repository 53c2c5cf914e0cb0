/** Places the pictures of a timeline in a grid, each month under its heading. */
import type { PhotoMonth } from '../api/schema';

export const HEADING_HEIGHT = 44;

export interface Section extends PhotoMonth {
  /** The position of its first picture in the timeline. */
  first: number;
  top: number;
  bottom: number;
}

export interface Cell {
  index: number;
  left: number;
  top: number;
}

export class Layout {
  readonly sections: Section[] = [];
  readonly height: number;

  /** `side` is the width and height of a cell. */
  constructor(
    months: readonly PhotoMonth[],
    readonly columns: number,
    readonly side: number,
  ) {
    let [first, top] = [0, 0];
    for (const month of months) {
      const bottom = top + HEADING_HEIGHT + Math.ceil(month.count / columns) * side;
      this.sections.push({ ...month, first, top, bottom });
      [first, top] = [first + month.count, bottom];
    }
    this.height = top;
  }

  /** The sections that reach into a span, with those of their cells that do. */
  between(top: number, bottom: number): { section: Section; cells: Cell[] }[] {
    const sections = this.sections.filter((section) => section.bottom > top && section.top < bottom);
    return sections.map((section) => {
      const lines = (at: number) => (at - section.top - HEADING_HEIGHT) / this.side;
      const start = Math.max(0, Math.floor(lines(top))) * this.columns;
      const end = Math.min(section.count, Math.ceil(lines(bottom)) * this.columns);
      return {
        section,
        cells: Array.from({ length: end - start }, (_, at) => this.#cell(section, start + at)),
      };
    });
  }

  /** The top edge of a picture. */
  topOf(index: number): number {
    const section = this.sections.findLast(({ first }) => first <= index);
    return section ? this.#cell(section, index - section.first).top : 0;
  }

  #cell({ first, top }: Section, at: number): Cell {
    const line = Math.floor(at / this.columns);
    return {
      index: first + at,
      left: (at % this.columns) * this.side,
      top: top + HEADING_HEIGHT + line * this.side,
    };
  }
}
