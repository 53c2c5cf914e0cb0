import type { Page, WebSocketRoute } from 'playwright-core';

/** Sits between a page and the server's live updates, or another WebSocket, to interrupt them. */
export class LiveLine {
  #state: 'open' | 'muted' | 'cut' = 'open';
  readonly #sockets = new Set<WebSocketRoute>();

  /** Call it before the page loads. */
  static async tap(page: Page, address = /\/live$/): Promise<LiveLine> {
    const line = new LiveLine();
    await page.routeWebSocket(address, (socket) => line.#connect(socket));
    await page.route(address, (route) => (line.#state === 'cut' ? route.abort() : route.fallback()));
    return line;
  }

  /** The connection stays open, but the page hears nothing more on it. */
  mute() {
    this.#state = 'muted';
  }

  /** Closes the connection, and refuses new ones and polls. */
  async cut() {
    this.#state = 'cut';
    for (const socket of this.#sockets) await socket.close();
    this.#sockets.clear();
  }

  mend() {
    this.#state = 'open';
  }

  async #connect(socket: WebSocketRoute) {
    if (this.#state === 'cut') return socket.close();
    this.#sockets.add(socket);
    const server = socket.connectToServer();
    server.onMessage((message) => {
      if (this.#state === 'open') socket.send(message);
    });
    server.onClose(() => {
      if (this.#state === 'open') void socket.close();
    });
  }
}
