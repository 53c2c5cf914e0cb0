import type { PDFDocumentProxy } from 'pdfjs-dist';
import { useEffect, useEffectEvent, useState } from 'react';
import { quietly } from '../../../state/act';
import { openDocument } from './open';
import type { Size } from './PdfPage';

type State =
  | { submitPassword: (password: string) => void; isWrong: boolean; document?: undefined }
  | { document: PDFDocumentProxy; size: Size; submitPassword?: undefined };

/** Opens a document, prompting for its password if needed. */
export function useDocument(address: string, onFail: () => void): State | undefined {
  const [state, setState] = useState<State>();
  const fail = useEffectEvent(onFail);
  useEffect(() => {
    const task = openDocument(address);
    task.onPassword = (submitPassword: (password: string) => void, reason: number) => {
      setState({ submitPassword, isWrong: reason === 2 });
    };
    const open = async () => {
      const document = await task.promise;
      const page = await document.getPage(1);
      const { width, height } = page.getViewport({ scale: 1 });
      setState({ document, size: { width, height } });
    };
    open().catch(() => {
      if (!task.destroyed) fail();
    });
    return () => quietly(task.destroy());
  }, [address]);
  return state;
}
