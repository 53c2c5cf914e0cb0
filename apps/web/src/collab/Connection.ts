import { decodeMessage, encodeMessage, type Message, type ServerMessage } from './messages';

/** The close code that browsers report for a connection that broke. */
const BROKEN = 1006;

interface Listener {
  onOpen: () => void;
  onMessage: (message: ServerMessage) => void;
  onClose: (code: number, wasSilent: boolean) => void;
}

/** One WebSocket of a live document. It gives up after `silenceMax` milliseconds without a message. */
export class Connection {
  readonly #socket: WebSocket;
  readonly #closed = new AbortController();
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(address: string, silenceMax: number, { onOpen, onMessage, onClose }: Listener) {
    const end = (code: number, wasSilent: boolean) => {
      this.close();
      onClose(code, wasSilent);
    };
    const watch = () => {
      clearTimeout(this.#timer);
      this.#timer = setTimeout(() => end(BROKEN, true), silenceMax);
    };
    const receive = ({ data }: MessageEvent<ArrayBuffer>) => {
      watch();
      const message = decodeMessage(new Uint8Array(data));
      if (message) onMessage(message);
    };
    const { signal } = this.#closed;
    this.#socket = new WebSocket(address);
    this.#socket.binaryType = 'arraybuffer';
    this.#socket.addEventListener('open', onOpen, { signal });
    this.#socket.addEventListener('message', receive, { signal });
    this.#socket.addEventListener('close', ({ code }) => end(code, false), { signal });
    watch();
  }

  /** Drops the message unless the socket is open. */
  send(message: Message) {
    if (this.#socket.readyState === WebSocket.OPEN) this.#socket.send(encodeMessage(message));
  }

  /** Nothing is reported afterwards. */
  close() {
    clearTimeout(this.#timer);
    this.#closed.abort();
    this.#socket.close();
  }
}
