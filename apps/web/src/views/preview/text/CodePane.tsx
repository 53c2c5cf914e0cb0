import { useEffect, useRef } from 'react';
import { openEditor } from './editor';
import './code.css';

/** Read-only text with syntax highlighting. */
export function CodePane({ name, text }: { name: string; text: string }) {
  const host = useRef<HTMLDivElement>(null);
  useEffect(() => {
    if (host.current === null) return undefined;
    const view = openEditor(host.current, { name, text, isReadOnly: true });
    return () => view.destroy();
  }, [name, text]);
  return <div ref={host} className="code" data-moves />;
}
