// An engine's topics of both durabilities, which engine.mjs writes and describes.
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { run, runToEnd } from '../../kit/run.ts'
import { ROOT } from '../lib/verify.ts'
import { compareLines, type DataCase, ENDS } from './data-case.ts'

const PROGRAM = join(import.meta.dirname, 'engine.mjs')

export const ENGINE: DataCase = {
  name: 'engine',
  endsOf: () => ENDS,

  async write({ folder, end }, built) {
    const { stdout, stderr } = await run(commandOf(built, folder, 'write', end))
    if (stdout.match(/: 666\d records /g)?.length !== 6) throw new Error(`the engine has failed: ${stdout}${stderr}`)
    writeFileSync(join(folder, 'contents.txt'), stdout)
  },

  async check({ folder, end }, report) {
    const written = readFileSync(join(folder, 'contents.txt'), 'utf8')
    compareLines(`an engine's data after a ${end}`, written, await runToEnd(commandOf(ROOT, folder, 'read')), report)
  },
}

function commandOf(built: string, folder: string, ...task: string[]): string[] {
  return [process.execPath, PROGRAM, join(built, 'dist/index.js'), join(folder, 'data'), ...task]
}
