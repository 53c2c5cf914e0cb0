import { getDocument, GlobalWorkerOptions, type PDFDocumentLoadingTask } from 'pdfjs-dist';
import worker from 'pdfjs-dist/legacy/build/pdf.worker.min.mjs?url';
import pictures from 'pdfjs-dist/wasm/openjpeg_nowasm_fallback.js?url';

GlobalWorkerOptions.workerSrc = worker;

/** Resources that PDFs use without embedding them: character maps (mostly East Asian) and symbol fonts. */
const RESOURCES: Record<string, string> = {
  ...import.meta.glob<string>('/node_modules/pdfjs-dist/cmaps/*.bcmap', {
    query: '?url',
    import: 'default',
    eager: true,
  }),
  ...import.meta.glob<string>('/node_modules/pdfjs-dist/standard_fonts/Foxit{Symbol,Dingbats}.pfb', {
    query: '?url',
    import: 'default',
    eager: true,
  }),
};

/** Maps resource names to their bundled asset names. */
class ResourceLoader {
  async fetch({ filename }: { filename: string }): Promise<Uint8Array> {
    const [, address] = Object.entries(RESOURCES).find(([path]) => path.endsWith(`/${filename}`)) ?? [];
    if (address === undefined) throw new Error(`unknown PDF resource: ${filename}`);
    const response = await fetch(address);
    return new Uint8Array(await response.arrayBuffer());
  }
}

/** Opens the document at a URL. Loads only the visible parts if the document supports that. */
export function openDocument(address: string): PDFDocumentLoadingTask {
  return getDocument({
    url: address,
    BinaryDataFactory: ResourceLoader,
    // The Content-Security-Policy forbids it.
    useWasm: false,
    // Only one file is loaded from here. Its URL precedes the `#`, so anything appended is ignored.
    wasmUrl: `${pictures}#/`,
  });
}
