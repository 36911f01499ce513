// Finds the build of millrace that a command line names.
import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { installRelease } from '../../test/verify/lib/releases.ts'

/** `name` is the folder of a built checkout, or a commit of this repository, which is built once into the cache. */
export function builtFolder(name: string): string {
  // npm runs a script in the package's root, and tells it where the command was typed.
  const folder = resolve(process.env.INIT_CWD ?? '.', name)
  if (existsSync(join(folder, 'dist/cli/millrace.js'))) return folder

  const words = ['rev-parse', '--verify', '--quiet', '--end-of-options', `${name}^{commit}`]
  const { status, stdout } = spawnSync('git', words, { cwd: import.meta.dirname, encoding: 'utf8' })
  if (status !== 0) throw new Error(`${name} is neither a commit nor a folder in which \`npm run build\` has run`)
  return installRelease(stdout.trim())
}
