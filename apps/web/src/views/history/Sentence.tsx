import { Fragment, type ReactNode } from 'react';
import { t, type Words } from '../../words/words';

/** A translated sentence with embedded elements: `{name}` is replaced by the part of that name. */
export function Sentence({ words, parts }: { words: Words; parts: Record<string, ReactNode> }) {
  return t(words)
    .split(/\{(\w+)\}/)
    .map((part, index) => <Fragment key={index}>{index % 2 === 0 ? part : parts[part]}</Fragment>);
}
