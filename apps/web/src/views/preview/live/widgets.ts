/** What stands in for Markdown's marks on screen. */
import { WidgetType, type EditorView } from '@codemirror/view';

export class Bullet extends WidgetType {
  override eq() {
    return true;
  }

  toDOM() {
    return Object.assign(document.createElement('span'), { className: 'md-marker', textContent: '•' });
  }

  override ignoreEvent() {
    return false;
  }
}

/** Replaces a list's mark and the `[ ]` after it. */
export class Checkbox extends WidgetType {
  constructor(
    readonly isChecked: boolean,
    readonly label: string,
    readonly isDisabled: boolean,
  ) {
    super();
  }

  override eq(other: Checkbox) {
    return (
      other.isChecked === this.isChecked && other.label === this.label && other.isDisabled === this.isDisabled
    );
  }

  toDOM(view: EditorView) {
    const marker = Object.assign(document.createElement('span'), { className: 'md-marker' });
    const box = marker.appendChild(Object.assign(document.createElement('input'), { type: 'checkbox' }));
    // The cursor stays where it is, and phones show no keyboard.
    box.addEventListener('mousedown', (event) => event.preventDefault());
    box.addEventListener('change', () => {
      const start = view.posAtDOM(marker);
      const found = /\[[ xX]\]/.exec(view.state.sliceDoc(start, view.state.doc.lineAt(start).to));
      if (found === null) return;
      const from = start + found.index + 1;
      view.dispatch({ changes: { from, to: from + 1, insert: box.checked ? 'x' : ' ' }, userEvent: 'input' });
    });
    this.updateDOM(marker);
    return marker;
  }

  /** Keeps the element, which may have the focus. */
  override updateDOM(marker: HTMLElement) {
    const { isChecked: checked, label: ariaLabel, isDisabled: disabled } = this;
    Object.assign(marker.firstChild ?? {}, { checked, ariaLabel, disabled });
    return true;
  }
}

export class Picture extends WidgetType {
  constructor(
    readonly address: string,
    readonly description: string,
  ) {
    super();
  }

  override eq(other: Picture) {
    return other.address === this.address && other.description === this.description;
  }

  toDOM(view: EditorView) {
    const image = Object.assign(new Image(), {
      className: 'md-image',
      src: this.address,
      alt: this.description,
    });
    image.addEventListener('load', () => view.requestMeasure());
    return image;
  }

  override ignoreEvent() {
    return false;
  }
}
