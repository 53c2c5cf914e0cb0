/** The views and dialogs that a start does not need. They load as one file, soon after it. */
import { createElement, Suspense, use, type ComponentProps, type ComponentType, type ReactNode } from 'react';
import { Loading } from '../ui/States';
import type * as views from './later-views';

type Views = typeof views;

let loading: Promise<Views> | undefined;
let loaded: Views | undefined;

/** Once it has loaded, neither a lost connection nor an upgrade of the server can keep a view from opening. */
export function loadLaterViews(): Promise<Views> {
  loading ??= import('./later-views').then((module) => (loaded = module));
  return loading;
}

export function laterView<Name extends keyof Views>(name: Name, waiting: ReactNode = <Loading />) {
  type Props = ComponentProps<Views[Name]> & object;
  const View = (props: Props) =>
    createElement((loaded ?? use(loadLaterViews()))[name] as ComponentType<Props>, props);
  return (props: Props): ReactNode => (
    <Suspense fallback={waiting}>
      <View {...props} />
    </Suspense>
  );
}
