/**
 * Draws the names that the home folder last showed, where it showed them, until the app has started. On a slow phone
 * that takes over a second.
 */
import './first-screen.css';
import { privateStorage } from './private-storage';

interface Label {
  text: string;
  href: string | null;
  left: number;
  top: number;
  width: number;
  size: string;
}

const KEY = 'cloudsync.first-screen';

const screenId = () => JSON.stringify([location.pathname, innerWidth]);

/** Resolves once they have been painted. */
export async function showFirstScreen(root: HTMLElement): Promise<void> {
  const saved = JSON.parse(privateStorage.getItem(KEY) ?? 'null') as { id: string; labels: Label[] } | null;
  if (saved?.id !== screenId() || document.hidden) return;
  const screen = Object.assign(document.createElement('div'), { className: 'first-screen' });
  for (const { text, href, left, top, width, size } of saved.labels) {
    const label = Object.assign(
      document.createElement('a'),
      { textContent: text },
      href !== null && { href },
    );
    Object.assign(label.style, { left: `${left}px`, top: `${top}px`, width: `${width}px`, fontSize: size });
    screen.append(label);
  }
  root.append(screen);
  await new Promise((done) => requestAnimationFrame(() => setTimeout(done)));
}

/** Call it while the home folder is shown. Without a service worker, nothing is kept of a user's files. */
export function saveFirstScreen() {
  if (!('serviceWorker' in navigator) || navigator.serviceWorker.controller === null) return;
  const list = document.querySelector('.grid.files');
  if ((list?.scrollTop ?? 0) > 0 || document.querySelector('dialog[open]') !== null) return;
  const { bottom = 0 } = list?.getBoundingClientRect() ?? {};
  const labels = Array.from(
    document.querySelectorAll('.pane-head h1, .files .entry-text > a'),
    (element): Label => {
      const { left, top, width } = element.getBoundingClientRect();
      const size = getComputedStyle(element).fontSize;
      return { text: element.textContent, href: element.getAttribute('href'), left, top, width, size };
    },
  );
  privateStorage.setItem(
    KEY,
    JSON.stringify({ id: screenId(), labels: labels.filter(({ top }) => top < bottom) }),
  );
}

export function forgetFirstScreen() {
  privateStorage.removeItem(KEY);
}
