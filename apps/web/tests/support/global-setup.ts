import { execFileSync } from 'node:child_process';
import { join, resolve } from 'node:path';
import type { TestProject } from 'vitest/node';
import { Server, type Access } from './server';

declare module 'vitest' {
  interface ProvidedContext {
    sharedServer: Access;
  }
}

const ROOT = join(import.meta.dirname, '../../../..');

/** Starts the node that the page tests share. It serves the web app that its binary embeds. */
export default async function setUp(project: TestProject) {
  const binary = execFileSync(join(ROOT, 'tools/binary.sh'), { stdio: ['ignore', 'pipe', 'inherit'] });
  const server = await Server.create(resolve(ROOT, binary.toString().trim()));
  project.provide('sharedServer', server.access);
  return () => server.remove();
}
