// On each Node that is too old, the command, every entry of both packages and a clone fail with the same one line.
import { mkdirSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { nodeProgram } from '../../../scripts/clients/lib/node-programs.ts'
import { type RunResult, run, runToEnd } from '../../kit/run.ts'
import { addCommand, managerScript, newProject } from '../lib/package-managers.ts'
import { type Report, ROOT } from '../lib/verify.ts'

const OLD_NODES = ['20.20.2', '22.24.0', '24.24.1', '26.13.0']
const ENTRIES = ['millrace', 'millrace/client', 'millrace/pino', 'millrace-client']

export async function tryOldNodes(tarball: string, { directory, check }: Report): Promise<void> {
  const cwd = newProject(directory, 'old-nodes')
  const client = (await runToEnd([process.execPath, join(ROOT, 'scripts/pack-client.mjs'), cwd])).trim()
  await runToEnd([...addCommand('npm'), tarball, client], { cwd })
  const npm = managerScript('npm')

  for (const version of OLD_NODES) {
    const node = nodeProgram(version)
    const line = `millrace needs Node 26.14 or newer, and this is Node ${version}`
    const errorsOf = ({ stderr }: RunResult) => stderr.split('\n').filter((each) => /^\[?\w*Error\b/.test(each))
    const isRefused = (result: RunResult) =>
      result.code === 1 &&
      errorsOf(result)
        .join()
        .replaceAll(/^\[|\]$/g, '') === `Error: ${line}`

    const programs = ENTRIES.flatMap((entry) => [
      ['--input-type=module', '-e', `import '${entry}'`],
      ['-e', `require('${entry}')`],
      // Without this feature `require` gets the CommonJS build, as Jest does.
      ['--no-experimental-require-module', '-e', `require('${entry}')`],
    ])
    const wrong: string[] = []
    for (const program of programs) {
      const result = await run([node, ...program], { cwd })
      if (!isRefused(result)) wrong.push(`${program.join(' ')}: ${result.stderr}`)
    }
    check(wrong.length === 0, [`Node ${version}: every entry is refused, by import and require`, ...wrong].join('\n'))

    const command = await run([node, 'node_modules/.bin/millrace', 'start'], { cwd })
    check(command.code === 1 && command.stderr === `${line}\n`, `Node ${version}: ${command.stderr.trim()}`)

    const bin = join(cwd, version)
    mkdirSync(bin)
    symlinkSync(node, join(bin, 'node'))
    for (const script of ['postprepare', 'start']) {
      const env = { PATH: `${bin}:${process.env.PATH}` }
      const { code, stderr } = await run([process.execPath, npm, 'run', '--silent', script], { cwd: ROOT, env })
      check(code === 1 && stderr === `${line}\n`, `Node ${version}: a clone's script ${script} says the same`)
    }
  }
}
