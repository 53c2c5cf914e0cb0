import { useQueryClient, type QueryClient } from '@tanstack/react-query';
import { createContext, use, useEffect, useState, useSyncExternalStore } from 'react';
import { refreshFolders } from '../state/folder';
import { SESSION, SessionContext } from '../state/session';
import { UploadStore, type SavedUpload } from './saved';
import { UploadQueue, type Upload } from './queue';
import { createFolders, sendFiles } from './send';
import { Speed } from './speed';
import { discardUpload, fetchOffset } from './tus';

/** A snapshot of the queue for rendering. */
export interface UploadsView {
  uploads: readonly Upload[];
  isBusy: boolean;
  isHeld: boolean;
  /** Recent bytes per second. */
  speed: number;
}

/** The upload queue and its view, updated once per animation frame. */
export class Uploads {
  readonly queue: UploadQueue;
  #view: UploadsView = { uploads: [], isBusy: false, isHeld: false, speed: 0 };
  #isDue = false;
  readonly #speed = new Speed();
  #isRefreshing = false;
  readonly #listeners = new Set<() => void>();
  readonly #client: QueryClient;
  readonly #keeper: UploadStore;

  constructor(client: QueryClient, owner: string) {
    this.#client = client;
    this.#keeper = new UploadStore(owner);
    const pause = (time: number) => new Promise<void>((done) => void setTimeout(done, time));
    const changed = () => this.#changed();
    const stored = () => void this.#refresh();
    this.queue = new UploadQueue({ send: sendFiles, discardUpload, createFolders, pause, changed, stored });
  }

  readonly subscribe = (listener: () => void) => {
    this.#listeners.add(listener);
    return () => {
      this.#listeners.delete(listener);
    };
  };

  readonly view = () => this.#view;

  /** Resumes uploads left by a closed page. */
  async start() {
    await this.#keeper.start(async (kept) => {
      const known = await Promise.all(kept.map(withSent));
      return this.queue.restore(known);
    });
  }

  /** Stops all uploads; `isPermanent` on sign-out. */
  end(isPermanent: boolean) {
    this.queue.cancelAll();
    if (isPermanent) this.#keeper.forget().catch(() => undefined);
  }

  /** Whether closing the page would lose an upload. */
  get needsPage(): boolean {
    const isOpen = ({ state }: Upload) => ['waiting', 'sending', 'asking'].includes(state);
    return this.queue.uploads.some((upload) => isOpen(upload) && !this.#keeper.has(upload));
  }

  #changed() {
    void this.#keeper.saveSoon(() => this.queue.uploads);
    if (this.#isDue) return;
    this.#isDue = true;
    requestAnimationFrame(() => {
      this.#isDue = false;
      const { uploads, isBusy, isHeld } = this.queue;
      const sent = uploads.reduce((sum, upload) => sum + upload.sent, 0);
      const speed = this.#speed.at(performance.now() / 1000, sent);
      this.#view = { uploads, isBusy, isHeld, speed };
      for (const listener of this.#listeners) listener();
    });
  }

  /** Refreshes the folder periodically during uploads, and once at the end. */
  async #refresh() {
    if (this.#isRefreshing && this.queue.isBusy) return;
    this.#isRefreshing = true;
    await refreshFolders(this.#client);
    this.#isRefreshing = false;
  }
}

/** Fetches the server's offset for a file that must be picked again. */
async function withSent(kept: SavedUpload): Promise<SavedUpload> {
  const { file, begun } = kept;
  if (file !== undefined || begun.address === undefined) return kept;
  return { ...kept, sent: await fetchOffset(begun.address).catch(() => 0) };
}

/** The owner id for a guest. Guests have no account, so their uploads belong to their tab. */
function guest(): string {
  const KEY = 'cloudsync.guest';
  const known = sessionStorage.getItem(KEY) ?? `guest ${Math.random()}`;
  sessionStorage.setItem(KEY, known);
  return known;
}

export const UploadsContext = createContext<Uploads | undefined>(undefined);

/** This page's uploads. Asks for confirmation if leaving would abort one. */
export function useNewUploads(): Uploads {
  const client = useQueryClient();
  const session = use(SessionContext);
  const [uploads] = useState(() => new Uploads(client, session?.home ?? guest()));
  useEffect(() => {
    const confirmLeave = (event: BeforeUnloadEvent) => {
      if (uploads.needsPage) event.preventDefault();
    };
    window.addEventListener('beforeunload', confirmLeave);
    uploads.start().catch(() => undefined);
    return () => {
      window.removeEventListener('beforeunload', confirmLeave);
      uploads.end(client.getQueryData(SESSION) === null);
    };
  }, [uploads, client]);
  return uploads;
}

export function useUploads(): Uploads {
  const uploads = use(UploadsContext);
  if (uploads === undefined) throw new Error('there are no uploads outside of a page with files');
  return uploads;
}

export function useUploadsView(): UploadsView {
  const uploads = useUploads();
  return useSyncExternalStore(uploads.subscribe, uploads.view);
}
