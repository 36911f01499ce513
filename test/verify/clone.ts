// Runs the install commands of README.md and docs/install.md word for word, in a fresh clone of HEAD. It takes the
// README's first steps in the clone, and again in a project that has installed the packed clone.
//
//   npm run verify -- clone [--small] [--cores N] [--keep]     needs the npm registry and a compiler
//
// `--small` leaves out `npm test`, and installs without the add-on, so it starts no cluster. With `--cores`,
// Node reports that many cores to every command.
import { existsSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { Page, parseBlocks } from '../docs/manual.ts'
import { isServer, Terminal } from '../docs/terminal.ts'
import { onHostWith } from '../kit/large-host.ts'
import { freePort } from '../kit/ports.ts'
import { runToEnd } from '../kit/run.ts'
import { until } from '../kit/until.ts'
import { deadLinks } from '../tidy/texts.ts'
import { ROOT, verify } from './lib/verify.ts'

const TIMEOUT_SECONDS = 3600
/** The distance of the console's port from that of the first node. */
const CONSOLE_DISTANCE = 500
const readme = new Page('README.md')
const install = new Page('docs/install.md')
const path = readme.lines('First steps')
const records = readme.lines('First steps', 1)
const cluster = readme.lines('First steps', 4)
const firstSteps = parseBlocks('README.md').filter(({ heading }) => heading === 'First steps')

/** The process group of the server that is running. Ctrl-C reaches all of a group. */
let group: number | null = null

function pressCtrlC(): void {
  if (group !== null) process.kill(-group, 'SIGINT')
  group = null
}

process.once('exit', pressCtrlC)

/** Only the pages and the manifest have their text. */
function filesBelow(folder: string): Map<string, string> {
  const paths = readdirSync(folder, { recursive: true, encoding: 'utf8' })
  const textOf = (path: string) => (/\.md$|^package\.json$/.test(path) ? readFileSync(join(folder, path), 'utf8') : '')
  return new Map(paths.filter((path) => !path.startsWith('node_modules/')).map((path) => [path, textOf(path)]))
}

await verify('clone', { cores: { type: 'string' } }, async ({ small, cores }, { directory, check, say }) => {
  await runToEnd(['git', 'clone', '--quiet', ROOT, join(directory, 'millrace')])
  const port = await freePort([1, 2, 10, 11, 12, 20, CONSOLE_DISTANCE, 1000, 1001, 1002])
  const clone = openTerminal('millrace')
  const project = openTerminal('project')
  project.write('package.json', '{ "name": "project", "private": true }\n')

  const [start, test] = readme.lines('millrace')
  await type(clone, [start!])
  const builtMs = () => statSync(join(clone.directory, 'dist/cli/broker.cjs')).mtimeMs
  const firstBuiltMs = builtMs()
  await type(clone, ['npx millrace status'])
  await takeFirstSteps(clone)
  check(builtMs() === firstBuiltMs, 'no command has built the clone again, not even npx')
  if (!small) {
    await type(clone, [test!])
    await type(clone, install.lines('From a clone'))
    await stopBroker(clone)
  }
  await type(clone, install.lines('As a dependency'))
  await type(project, install.lines('As a dependency', 1))
  await takeFirstSteps(project)
  const dead = deadLinks(filesBelow(join(project.directory, 'node_modules/millrace')))
  check(dead.length === 0, ['every link of the installed package leads into it', ...dead].join('\n'))

  function openTerminal(name: string): Terminal {
    const terminal = new Terminal(join(directory, name))
    // The command must be the one that the manual puts on the PATH.
    rmSync(join(terminal.directory, 'bin/millrace'))
    // With this setting npx fails rather than download a package named millrace.
    Object.assign(terminal.environment, { npm_config_yes: 'false' }, small && { MILLRACE_NATIVE: 'off' })
    if (cores !== undefined) {
      const { nodeArguments, environment } = onHostWith(Number(cores))
      Object.assign(terminal.environment, environment, { NODE_OPTIONS: nodeArguments.join(' ') })
    }
    return terminal
  }

  /** Resolves to the output of the last command. */
  async function type(terminal: Terminal, lines: readonly string[]): Promise<string> {
    let output = ''
    for (const command of lines.flatMap((line) => line.replace(/ +#.*/, '').split(' && '))) {
      // Only the broker and its clients get the address, because `npm test` must not see these variables.
      if (isServer(command)) {
        const line = command.replace('cluster try', `$& --port ${port}`).replace(':9644', `:${port + CONSOLE_DISTANCE}`)
        const listeners = line === command ? `KAFKA_LISTENERS=PLAINTEXT://127.0.0.1:${port}` : ''
        await terminal.launch(`setsid env ${listeners} ${line}`).waitForOutput(/listening on|nodes serve/)
        group = terminal.node.pid
      } else if (command.startsWith('export ')) await terminal.type(command)
      else {
        const bootstrap = command.startsWith('npm ') ? '' : `export MILLRACE_BOOTSTRAP=127.0.0.1:${port}\n`
        output = await terminal.shell(bootstrap + command, { timeoutSeconds: TIMEOUT_SECONDS })
      }
      say(command)
    }
    return output
  }

  /** A broker is running in this terminal's directory. */
  async function takeFirstSteps(terminal: Terminal): Promise<void> {
    await type(terminal, path)
    const output = await type(terminal, records)
    check(output.trimEnd() === firstSteps[1]!.output, 'the command prints what the README shows')
    for (const { lines } of firstSteps.filter(({ language }) => language === 'ts')) {
      terminal.write('first.mjs', `${lines.join('\n')}\n`)
      await type(terminal, ['node first.mjs'])
    }
    await stopBroker(terminal)
    if (small) return
    await type(terminal, cluster)
    const page = await fetch(`http://127.0.0.1:${port + CONSOLE_DISTANCE}/`, { headers: { accept: 'text/html' } })
    check((await page.text()).includes('<html'), 'the cluster serves its console')
    pressCtrlC()
    check((await terminal.node.exited) === 0, 'Ctrl-C ends the cluster')
  }

  async function stopBroker(terminal: Terminal): Promise<void> {
    await type(terminal, ['millrace status'])
    pressCtrlC()
    await terminal.node.exited
    await until(() => existsSync(join(terminal.directory, 'millrace-data/.kafka_cleanshutdown')), 60_000)
    check(true, 'the broker is healthy, and Ctrl-C shuts it down cleanly')
  }
})
