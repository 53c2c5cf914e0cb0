import { lazy, Suspense, type ComponentProps } from 'react';
import { Loading } from '../../ui/States';
import './frame.css';

const Look = lazy(() => import('./LookView'));

/** The file preview overlay. Viewers and editors load when the first file is opened. */
export function LookView(props: ComponentProps<typeof Look>) {
  const waiting = (
    <div className="look-coming">
      <Loading />
    </div>
  );
  return (
    <Suspense fallback={waiting}>
      <Look {...props} />
    </Suspense>
  );
}
