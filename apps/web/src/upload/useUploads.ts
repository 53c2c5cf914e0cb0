import { useQueryClient, type QueryClient } from '@tanstack/react-query';
import { createContext, use, useEffect, useState, useSyncExternalStore } from 'react';
import { prepareFolders } from '../api/files';
import { refreshFolders } from '../state/folder';
import { keys } from '../state/keys';
import { holders } from '../state/leftovers';
import { uploadInBackground } from '../state/offline';
import { SessionContext } from '../state/session';
import { isOpen, UploadStore, type SavedUpload } from './saved';
import { UploadQueue, type Upload } from './queue';
import { findAgain, sendFiles } from './send';
import { Speed } from './speed';
import { discardUpload, fetchOffset } from './tus';

/** A snapshot of the queue for rendering. */
export interface UploadsView {
  uploads: readonly Upload[];
  isBusy: boolean;
  isPaused: boolean;
  /** Recent bytes per second. */
  speed: number;
}

/** The upload queue and its view, updated once per animation frame. */
export class Uploads {
  readonly queue: UploadQueue;
  #view: UploadsView = { uploads: [], isBusy: false, isPaused: false, speed: 0 };
  #isUpdateScheduled = false;
  readonly #speed = new Speed();
  #isRefreshing = false;
  readonly #listeners = new Set<() => void>();
  readonly #client: QueryClient;
  readonly #store: UploadStore;

  constructor(client: QueryClient, owner: string) {
    this.#client = client;
    this.#store = new UploadStore(owner);
    const pause = (time: number) => new Promise<void>((done) => void setTimeout(done, time));
    const changed = () => this.#changed();
    const stored = () => void this.#refresh();
    this.queue = new UploadQueue({
      send: sendFiles,
      discardUpload,
      prepareFolders,
      findAgain,
      pause,
      changed,
      stored,
    });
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
    await this.#store.start(async (saved) => {
      const restored = await Promise.all(saved.map(withSent));
      return this.queue.restore(restored);
    });
  }

  /** Stops all uploads; `isPermanent` on sign-out. */
  end(isPermanent: boolean) {
    this.queue.cancelAll();
    if (isPermanent) this.#store.forget().catch(() => undefined);
  }

  /** Whether closing the page would lose an upload. */
  get wouldLoseUploads(): boolean {
    const isUnfinished = ({ state }: Upload) => ['waiting', 'sending', 'asking'].includes(state);
    return this.queue.uploads.some((upload) => isUnfinished(upload) && !this.#store.has(upload));
  }

  #changed() {
    void this.#store.saveSoon(() => this.queue.uploads);
    if (this.#isUpdateScheduled) return;
    this.#isUpdateScheduled = true;
    requestAnimationFrame(() => {
      this.#isUpdateScheduled = false;
      const { uploads, isBusy, isPaused } = this.queue;
      const sent = uploads.reduce((sum, upload) => sum + upload.sent, 0);
      const speed = this.#speed.at(performance.now() / 1000, sent);
      this.#view = { uploads, isBusy, isPaused, speed };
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
async function withSent(saved: SavedUpload): Promise<SavedUpload> {
  const { file, begun } = saved;
  if (file !== undefined || begun.address === undefined) return saved;
  return { ...saved, sent: await fetchOffset(begun.address).catch(() => 0) };
}

/** The owner id for a guest. Guests have no account, so their uploads belong to their tab. */
function guestId(): string {
  const KEY = 'cloudsync.guest';
  const id = sessionStorage.getItem(KEY) ?? `guest ${Math.random()}`;
  sessionStorage.setItem(KEY, id);
  return id;
}

export const UploadsContext = createContext<Uploads | undefined>(undefined);

/** This page's uploads. Asks for confirmation if leaving would abort one. */
export function useNewUploads(): Uploads {
  const client = useQueryClient();
  const session = use(SessionContext);
  const [uploads] = useState(() => new Uploads(client, session?.home ?? guestId()));
  useEffect(() => {
    const confirmLeave = (event: BeforeUnloadEvent) => {
      if (uploads.wouldLoseUploads) event.preventDefault();
    };
    const handOver = () => {
      if (document.hidden && uploads.queue.isBusy && !uploads.queue.isPaused)
        uploadInBackground().catch(() => undefined);
    };
    const unsent = () => uploads.queue.uploads.filter(isOpen).flatMap(({ names }) => names.slice(-1));
    const holder = { unsent };
    holders.add(holder);
    window.addEventListener('beforeunload', confirmLeave);
    document.addEventListener('visibilitychange', handOver);
    uploads.start().catch(() => undefined);
    return () => {
      holders.delete(holder);
      window.removeEventListener('beforeunload', confirmLeave);
      document.removeEventListener('visibilitychange', handOver);
      uploads.end(client.getQueryData(keys.session) === null);
    };
  }, [uploads, client]);
  return uploads;
}

export function useUploads(): Uploads {
  const uploads = use(UploadsContext);
  if (uploads === undefined) throw new Error('useUploads must be used inside an UploadsContext');
  return uploads;
}

export function useUploadsView(): UploadsView {
  const uploads = useUploads();
  return useSyncExternalStore(uploads.subscribe, uploads.view);
}
