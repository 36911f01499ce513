// Finds the files of the installed package: its add-on, and the programs of its threads.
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

/** It is empty in a program's bundle in the ESM format. */
export const ownUrl: string = import.meta.url ?? ''
const isRunFromSource = ownUrl.endsWith('.ts')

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
  const path = isRunFromSource ? `src/${name}.ts` : `dist/${builtNameOf(name)}.cjs`
  return pathToFileURL(join(installedPackage().folder, path))
}

/** Returns the path of the millrace command. */
export function commandScript(): string {
  return join(installedPackage().folder, isRunFromSource ? 'src/apps/cli/millrace.ts' : 'dist/cli/millrace.js')
}

/** A program's bundle lies in the folder below its group: `apps/cli/millrace` becomes `cli/millrace`. */
export function builtNameOf(name: string): string {
  const parts = name.split('/')
  return `${parts[1]}/${parts.at(-1)}`
}

function readManifest(): Installed & { readonly name: string } {
  try {
    // Every bundle lies one folder below `dist`. Outside of a bundle, this file lies one folder deeper.
    const isUnbundled = /\/base\/lib\/package-folder\.[jt]s$/.test(ownUrl)
    const folder = resolve(dirname(fileURLToPath(ownUrl)), isUnbundled ? '../../..' : '../..')
    const { name, version } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'))
    return { folder, name, version }
  } catch (cause) {
    throw new Error(BUNDLED, { cause })
  }
}
