// Builds a client's program in Go. Its go.mod pins the client, and takes the package `protocol` from this folder.
import { readdirSync, readFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { cached, install, versionOf } from '../../../test/kit/cache.ts'
import type { Installation } from './client.ts'

const PROTOCOL = fileURLToPath(new URL('protocol', import.meta.url))

/** `module` is the path of the client's module in the go.mod of that folder. */
export function goProgram(folderUrl: URL, module: string): Installation {
  const folder = fileURLToPath(folderUrl)
  const [, required] = readFileSync(join(folder, 'go.mod'), 'utf8').split(`${module} v`)
  const version = /^\S+/.exec(required!)![0]
  const place = cached(`${basename(folder)}-${version}`, () => undefined)
  const program = join(place, versionOf([folder, PROTOCOL].flatMap(sourcesIn)))
  install(['go', 'build', '-o', program, '.'], { cwd: folder })
  return { version, runtime: install(['go', 'env', 'GOVERSION']).trim(), command: [program] }
}

function sourcesIn(folder: string): string[] {
  return readdirSync(folder)
    .filter((name) => name.endsWith('.go'))
    .map((name) => join(folder, name))
}
