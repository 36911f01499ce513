// Installs the packed package in a project outside the checkout.
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { runToEnd } from '../../kit/run.ts'
import { ROOT } from '../lib/verify.ts'

export const MANIFEST = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'))

/** `directory` is that of a part. The parts of one run share the tarball. */
export async function tarballFor(directory: string): Promise<string> {
  const path = join(dirname(directory), `millrace-${MANIFEST.version}.tgz`)
  if (!existsSync(path)) await runToEnd(['npm', 'pack', '--pack-destination', dirname(path)], { cwd: ROOT })
  return path
}

/** `others` are packages with their versions. No install script runs. */
export async function installTarball(directory: string, others: readonly string[] = []): Promise<void> {
  const manifest = join(directory, 'package.json')
  if (!existsSync(manifest)) writeFileSync(manifest, '{ "private": true }')
  const tarball = await tarballFor(directory)
  await runToEnd(['npm', 'install', '--ignore-scripts', '--no-audit', tarball, ...others], { cwd: directory })
}
