import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, inject, onTestFinished, test } from 'vitest';
import { expectAccessible, screenshot, VISUAL_RULES } from './support/browser';
import { Cluster } from './support/cluster';
import { fillHousehold, type Household } from './support/household';
import { Mailbox } from './support/mail';
import { SCREENS, type Screen } from './support/screens';
import { Server } from './support/server';
import { browser, cluster, files, moveTo, page, setUpStage, startOwnCluster } from './support/stage';

/**
 * Opens every screen on desktop and phone, in light and dark. With DOCS_PICTURES, also saves screenshots to
 * docs/guide/web.
 */
const DOCS = join(import.meta.dirname, '../../../docs/guide/web');
const isWriting = process.env['DOCS_PICTURES'] !== undefined;
const SIZES = [
  { width: 1180, height: 844 },
  { width: 390, height: 844 },
];

setUpStage({ viewport: SIZES[0] ?? null, reducedMotion: 'reduce' });

// Screens show plain logins and the list of all people, so the shared node will not do.
let server: Server;
let household: Household;
beforeAll(async () => {
  server = await Server.create(inject('sharedServer').binary);
  return () => server.remove();
});
beforeAll(async () => {
  household = await fillHousehold(new Cluster(server.access));
});

async function enterHousehold({ isChanging, hasMail }: Screen): Promise<Household & { server: Server }> {
  if (hasMail) {
    const mailbox = await Mailbox.start();
    onTestFinished(() => mailbox.stop());
    const config = join(files, 'up.toml');
    writeFileSync(
      config,
      `[web]\naddress = "http://localhost"\nname = "Harbour Boat Club"\n${mailbox.settings}`,
    );
    return { server: await startOwnCluster('--config', config), ...(await fillHousehold(cluster)) };
  }
  if (isChanging) return { server: await startOwnCluster(), ...(await fillHousehold(cluster)) };
  await moveTo(new Cluster(server.access));
  return { server, ...household };
}

for (const screen of SCREENS) test(screen.name, () => visit(screen));

async function visit(screen: Screen) {
  const { name, address, isPublic, near, hasChecklist, prepare, show } = screen;
  const scene = await enterHousehold(screen);
  if (isPublic === undefined) await scene.ann.api.lendTo(page);
  if (hasChecklist === undefined) {
    const { home } = await scene.ann.api.session();
    await page.addInitScript((key) => localStorage.setItem(key, 'dismissed'), `cloudsync.checklist.${home}`);
  }
  await prepare?.(page, scene);
  await page.goto(typeof address === 'string' ? address : address(scene));
  await show(page, { ...scene, files });
  const session = await page.context().newCDPSession(page);
  const variants: Buffer[] = [];
  for (const size of SIZES) {
    await page.setViewportSize(size);
    if (size.width < 700) await session.send('Emulation.setTouchEmulationEnabled', { enabled: true });
    if (near !== undefined) await page.getByRole('button', { name: near }).scrollIntoViewIfNeeded();
    expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBe(size.width);
    for (const colorScheme of ['light', 'dark'] as const) {
      await page.emulateMedia({ colorScheme });
      // Check each size and theme once, since all combinations are slow.
      const isPhone = size.width < 700;
      if (isPhone === (colorScheme === 'dark'))
        await expectAccessible(page, isPhone ? VISUAL_RULES : undefined);
      variants.push(isWriting ? await page.screenshot() : Buffer.alloc(0));
    }
  }
  if (!isWriting) return;
  writeFileSync(join(DOCS, `${name}.webp`), await sheet(name, variants));
  // The project's lead screenshot.
  if (name === 'list') writeFileSync(join(DOCS, 'files.png'), variants[0] ?? '');
}

const README = `# Web app screenshots

Each image shows desktop and phone layouts in light and dark themes. A test generates the images and this page from
sample data: \`DOCS_PICTURES=1 tools/web.sh test tests/pictures.test.ts\`. User guide: [web.md](../web.md).
${SCREENS.map(({ name, caption }) => `\n## ${caption}\n\n![${caption}](${name}.webp)\n`).join('')}`;

test('docs/guide/web shows every screen', () => {
  if (isWriting) writeFileSync(join(DOCS, 'README.md'), README);
  expect(readFileSync(join(DOCS, 'README.md'), 'utf8')).toBe(README);
});

/** Lays out the variants side by side, light above dark. */
async function sheet(name: string, variants: readonly Buffer[]): Promise<Buffer> {
  const [width, height] = [1180 + 24 + 390, 844 * 2 + 24];
  const sheet = await browser.newPage({ viewport: { width, height } });
  const images = variants.map((variant) => `<img src="data:image/png;base64,${variant.toString('base64')}">`);
  await sheet.setContent(`<style>
    body { display: grid; grid: 844px 844px / auto-flow; gap: 24px; margin: 0 }
    img { border-radius: 14px; outline: 1px solid #8886; outline-offset: -1px }
  </style>${images.join('')}`);
  await screenshot(sheet, name);
  const session = await sheet.context().newCDPSession(sheet);
  await session.send('Emulation.setDefaultBackgroundColorOverride', { color: { r: 0, g: 0, b: 0, a: 0 } });
  const clip = { x: 0, y: 0, width, height, scale: 1 };
  const { data } = await session.send('Page.captureScreenshot', { format: 'webp', quality: 70, clip });
  await sheet.close();
  return Buffer.from(data, 'base64');
}
