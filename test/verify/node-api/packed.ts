// A strict TypeScript project outside the checkout installs the tarball without its add-on, and compiles and runs the
// manual's programs.
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseBlocks } from '../../docs/manual.ts'
import { startBroker } from '../../kit/broker-process.ts'
import { NodeProcess } from '../../kit/node-process.ts'
import { run } from '../../kit/run.ts'
import type { Report } from '../lib/verify.ts'
import { installTarball } from './tarball.ts'

/** A new project has the latest of both. The script `client-package` tries the oldest typings. */
const TOOLS = ['typescript@7.1.2', '@types/node@26.6.13']

export async function packed({ directory: cwd, check }: Report): Promise<void> {
  await installTarball(cwd, TOOLS)
  rmSync(join(cwd, 'node_modules/millrace/prebuilds'), { recursive: true, force: true })

  const broker = await startBroker({ directory: join(cwd, 'broker') })
  const blocks = parseBlocks('docs/node-client.md')
  const programs = blocks.flatMap(({ language, lines }, i) => {
    if (language !== 'js') return []
    const name = /\w+/.exec(lines[0]!)![0]
    writeFileSync(join(cwd, `${name}.mts`), lines.join('\n').replaceAll(':9092', `:${broker.port}`))
    return { name, session: blocks[i + 1]! }
  })
  const flags = ['--strict', '--exactOptionalPropertyTypes', '--module', 'nodenext', '--target', 'es2023']
  const compiled = await run(['node_modules/.bin/tsc', ...flags, ...programs.map(({ name }) => `${name}.mts`)], { cwd })
  check(compiled.code === 0, `${programs.length} programs compile, with the package's declarations ${compiled.stdout}`)
  for (const { name, session } of programs) {
    const program = new NodeProcess([process.execPath, `${name}.mjs`], { cwd, stderrPath: join(cwd, `${name}.stderr`) })
    if (session.lines[0]!.includes('Ctrl-C')) {
      await program.waitForOutput(new RegExp(`(.*\n){${session.output!.split('\n').length}}`))
      program.signal('SIGINT')
    }
    check(
      (await program.exited) === 0 && program.output.trim() === session.output && program.log === '',
      `${name} prints what the manual shows`,
    )
  }
}
