import { useId } from 'react';
import { Name } from '../../ui/Name';
import './name-list.css';

/** All the names that a change concerns, under a sentence. Shows nothing if there are none. */
export function NameList({ title, names }: { title: string; names: readonly string[] }) {
  const id = useId();
  if (names.length === 0) return null;
  return (
    <div className="name-list">
      <p id={id}>{title}</p>
      {/* The keyboard must be able to scroll it. */}
      <ul aria-labelledby={id} tabIndex={0}>
        {names.map((name, index) => (
          <li key={index}>
            <Name>{name}</Name>
          </li>
        ))}
      </ul>
    </div>
  );
}
