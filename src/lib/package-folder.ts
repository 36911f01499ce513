// Finds the files of the installed package: its add-on, and the programs of its threads.
//
// This file lies one folder below `src`, and every bundle of the package lies one folder below `dist`.
import { readFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'

interface Installed {
  readonly folder: string
  readonly version: string
}

const BUNDLED =
  "millrace's engine and brokers cannot run from a bundle, because their threads and their add-on are files of the package. " +
  "Mark 'millrace' as external, and deploy it in node_modules. 'millrace/client' can be bundled"

/** It is empty in a program's bundle in the CommonJS format. */
export const ownUrl: string = import.meta.url ?? ''
export const isRunFromSource = ownUrl.endsWith('.ts')

let found: Installed | undefined

/** Throws if a program has bundled this code, and the package's files are not around it. */
export function installedPackage(): Installed {
  if (found !== undefined) return found
  const { folder, name, version } = readManifest()
  if (name !== 'millrace') throw new Error(BUNDLED)
  found = { folder, version }
  return found
}

/** `name` is the program's path below `src`, without its extension. */
export function threadProgram(name: string): URL {
  const path = isRunFromSource ? `src/${name}.ts` : `dist/${name}.js`
  return pathToFileURL(join(installedPackage().folder, path))
}

function readManifest(): Installed & { readonly name: string } {
  try {
    const folder = resolve(dirname(fileURLToPath(ownUrl)), '../..')
    const { name, version } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'))
    return { folder, name, version }
  } catch (cause) {
    throw new Error(BUNDLED, { cause })
  }
}
