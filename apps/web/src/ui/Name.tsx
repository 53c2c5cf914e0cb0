import { BIDI_AND_CONTROLS } from '../text/text';
import './name.css';

/** Renders a name safely, showing bidirectional control characters as code points. */
export function Name({ children }: { children: string }) {
  return (
    <bdi className="name">
      {children.split(BIDI_AND_CONTROLS).map((part, index) => {
        // Odd parts are the control characters.
        if (index % 2 === 0) return part;
        const code = part.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0');
        return (
          <span key={index} className="name-control" data-code={`U+${code}`}>
            {part}
          </span>
        );
      })}
    </bdi>
  );
}
