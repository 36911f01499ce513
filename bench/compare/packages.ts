// Installs the packages of bench/packages into the cache. None is a dependency of the project. Install scripts do not
// run, since some would download binaries. The packages contain their add-ons.
import { copyFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { cached, install, versionOf } from '../../test/kit/cache.ts'

const FILES = ['package.json', 'package-lock.json']

function packagesFolder(): string {
  const name = `bench-${versionOf([new URL('../packages/package-lock.json', import.meta.url)])}`
  return cached(name, (folder) => {
    for (const file of FILES) copyFileSync(new URL(`../packages/${file}`, import.meta.url), join(folder, file))
    install(['npm', 'ci', '--ignore-scripts', '--no-audit', '--no-fund'], { cwd: folder })
  })
}

/** The caller declares the part of the package that it uses. */
export async function importPackage<Package>(name: string): Promise<Package> {
  const path = createRequire(join(packagesFolder(), 'package.json')).resolve(name)
  return await import(pathToFileURL(path).href)
}
