import { lazy, Suspense, type ComponentProps } from 'react';
import { Loading } from '../../ui/States';
import './frame.css';

const LazyPreview = lazy(() => import('./PreviewView'));

/** The file preview overlay. Viewers and editors load when the first file is opened. */
export function PreviewView(props: ComponentProps<typeof LazyPreview>) {
  const waiting = (
    <div className="preview-loading">
      <Loading />
    </div>
  );
  return (
    <Suspense fallback={waiting}>
      <LazyPreview {...props} />
    </Suspense>
  );
}
