import type { HtmlTagDescriptor, Plugin } from 'vite';
import { classicScriptOf } from './classic.ts';

/** Names the app's parts in advance: in the page those that every start needs, and in `assets.txt` all its code. */
export function preload(): Plugin {
  return {
    name: 'preload',
    apply: 'build',
    transformIndexHtml(html, { bundle = {} }) {
      const chunks = Object.values(bundle).filter((file) => file.type === 'chunk');
      const needed = new Set(chunks.filter(({ name }) => name === 'start'));
      for (const { imports } of needed)
        for (const chunk of chunks.filter(({ fileName }) => imports.includes(fileName))) needed.add(chunk);
      const tags = [...needed].flatMap(({ fileName, viteMetadata }) => [
        link({ rel: 'modulepreload', href: fileName }),
        ...Array.from(viteMetadata?.importedCss ?? [], (href) => link({ rel: 'preload', as: 'style', href })),
      ]);
      for (const href of [...needed].flatMap((chunk) => classicScriptOf(chunk) ?? []))
        tags.push(link({ rel: 'preload', as: 'script', href }));
      return tags.filter(({ attrs }) => !html.includes(String(attrs?.['href'])));
    },
    generateBundle: {
      order: 'post',
      handler(_, bundle) {
        const names = Object.keys(bundle).filter((name) => /^assets\/.*\.(m?js|css|woff2)$/.test(name));
        this.emitFile({ type: 'asset', fileName: 'assets.txt', source: names.join('\n') });
      },
    },
  };
}

function link(attrs: Record<string, string> & { href: string }): HtmlTagDescriptor {
  return { tag: 'link', attrs: { ...attrs, crossorigin: true, href: `./${attrs.href}` }, injectTo: 'head' };
}
