import { piecesOf } from './cut';

/** Answers each file with its pieces, or with `null` if it cannot be read. */
self.onmessage = ({ data }: MessageEvent<File>) => {
  piecesOf(data).then(
    (pieces) => self.postMessage(pieces),
    () => self.postMessage(null),
  );
};
