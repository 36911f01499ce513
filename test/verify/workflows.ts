// Are the workflow files valid, and do they leave all work to the scripts in .ci, which also run without a forge?
//
//   npm run verify -- workflows     needs micromamba
import { accessSync, constants, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parse } from 'yaml'
import { cached, install } from '../kit/cache.ts'
import { run } from '../kit/run.ts'
import { ROOT, requirePrograms, verify } from './lib/verify.ts'

const ACTIONLINT = '1.7.12'
const FOLDER = join(ROOT, '.github/workflows')

interface Workflow {
  jobs: Record<string, { steps: { run?: string }[] }>
}

await verify('workflows', {}, async (_, { check }) => {
  requirePrograms('micromamba')
  const tools = cached(`actionlint-${ACTIONLINT}`, (empty) =>
    install(['micromamba', 'create', '-y', '-p', join(empty, 'env'), '-c', 'conda-forge', `actionlint=${ACTIONLINT}`]),
  )
  for (const name of readdirSync(FOLDER)) {
    const path = join(FOLDER, name)
    const { code, stdout, stderr } = await run([join(tools, 'env/bin/actionlint'), path], { cwd: ROOT })
    check(code === 0, `actionlint passes ${name} ${stdout}${stderr}`.trim())

    const { jobs }: Workflow = parse(readFileSync(path, 'utf8'))
    const commands = Object.values(jobs).flatMap(({ steps }) => steps.flatMap((step) => step.run ?? []))
    const isOwn = (command: string) => /^\.ci\/\w+( [\w-]+)*$/.test(command)
    check(commands.length > 0 && commands.every(isOwn), `${name} runs only ${commands.join(', ')}`)
    for (const command of commands) accessSync(join(ROOT, command.split(' ')[0]!), constants.X_OK)
  }
})
