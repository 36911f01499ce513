// Finds the scripts of `npm run verify`. Those that import a feature lie with its tests.
import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { ROOT } from './verify.ts'

const FOLDERS = [
  'test/verify',
  ...readdirSync(join(ROOT, 'test/features')).map((name) => `test/features/${name}/verify`),
]

/** The path of each script by its name. */
export const SCRIPTS: ReadonlyMap<string, string> = new Map(
  FOLDERS.filter((folder) => existsSync(join(ROOT, folder))).flatMap((folder) =>
    readdirSync(join(ROOT, folder))
      .filter((file) => file.endsWith('.ts') && file !== 'all.ts')
      .map((file) => [file.slice(0, -'.ts'.length), `${folder}/${file}`] as const),
  ),
)
