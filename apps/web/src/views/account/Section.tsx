import { useId, type ReactNode } from 'react';

interface Props {
  title: string;
  /** The section's description. */
  note?: ReactNode;
  children: ReactNode;
}

/** A settings section: description on the left, controls on the right. */
export function Section({ title, note, children }: Props) {
  const id = useId();
  return (
    <section className="account-section" aria-labelledby={id}>
      <header>
        <h2 id={id}>{title}</h2>
        {note && <p className="soft">{note}</p>}
      </header>
      <div className="account-content">{children}</div>
    </section>
  );
}
