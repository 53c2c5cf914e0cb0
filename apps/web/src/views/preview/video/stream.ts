/** Plays HTTP Live Streaming. It is loaded only for a video that needs it. */
import Hls from 'hls.js/light';
import { Problem } from '../../../api/problem';
import { send } from '../../../api/request';
import { act } from '../../../state/act';
import { t } from '../../../words/words';

interface Options {
  /** In seconds. */
  position: number;
  /** Nothing is fetched before the play button is pressed. */
  waitsForPlay: boolean;
  onFailure: (error: unknown) => void;
}

/** The server answers within this time, also if it has to convert the segment first. */
const CONVERSION_TIME_MAX = 60_000;

/** Returns the function that stops it. */
export function stream(video: HTMLVideoElement, address: string, options: Options): () => void {
  const { position, waitsForPlay, onFailure } = options;
  if (!Hls.isSupported()) {
    // Older iPhones have a player of their own instead.
    Object.assign(video, { src: address, currentTime: position });
    return () => video.removeAttribute('src');
  }
  const hls = new Hls({
    // The smallest size starts soonest, and measures the link.
    startLevel: 0,
    startPosition: position,
    autoStartLoad: !waitsForPlay,
    startFragPrefetch: !waitsForPlay,
    // The Content-Security-Policy forbids its inline worker.
    enableWorker: false,
    backBufferLength: 60,
    fragLoadPolicy: {
      default: { ...Hls.DefaultConfig.fragLoadPolicy.default, maxTimeToFirstByteMs: CONVERSION_TIME_MAX },
    },
  });
  const start = () => hls.startLoad(position);
  if (waitsForPlay) video.addEventListener('play', start, { once: true });
  hls.on(Hls.Events.ERROR, (_, { fatal, response, frag, url }) => {
    const status = response?.code ?? 0;
    if (!fatal && (status < 400 || status >= 500 || status === 429)) return;
    hls.stopLoad();
    act(() => reasonOf(frag?.url ?? url ?? address).then(onFailure));
  });
  hls.loadSource(address);
  hls.attachMedia(video);
  return () => {
    video.removeEventListener('play', start);
    hls.destroy();
  };
}

/** The library does not pass on what the server has said. */
async function reasonOf(address: string): Promise<Error> {
  try {
    await (await send(new Request(address))).body?.cancel();
  } catch (error) {
    if (error instanceof Problem) return error;
  }
  return new Error(t('Your browser cannot show this kind of file.'));
}
