// Runs the install commands of README.md and docs/install.md word for word, in a fresh clone of HEAD.
//
//   npm run verify -- clone [--small] [--keep]     needs the npm registry, a compiler, and what scripts/prebuild.mjs
//                                                  needs
//
// `--small` runs only the README's first line, and installs without the add-on.
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { Page } from '../docs/manual.ts'
import { isServer, Terminal } from '../docs/terminal.ts'
import { freePort } from '../kit/ports.ts'
import { runToEnd } from '../kit/run.ts'
import { until } from '../kit/until.ts'
import { ROOT, verify } from './lib/verify.ts'

const TIMEOUT_SECONDS = 3600
const readme = new Page('README.md')
const install = new Page('docs/install.md')

/** The process group of the broker that is running. npx does not pass a signal on to it. */
let group: number | null = null

function pressCtrlC(): void {
  if (group !== null) process.kill(-group, 'SIGINT')
  group = null
}

process.once('exit', pressCtrlC)

await verify('clone', {}, async ({ small }, { directory, check, say }) => {
  await runToEnd(['git', 'clone', '--quiet', ROOT, join(directory, 'millrace')])
  const clone = new Terminal(join(directory, 'millrace'))
  const project = new Terminal(join(directory, 'project'))
  project.write('package.json', '{ "name": "project", "private": true }\n')

  await play(clone, readme.lines('millrace').slice(0, small ? 1 : undefined))
  if (small) return
  await play(clone, install.lines('From a clone'))
  await play(clone, install.lines('As a dependency'))
  await play(project, install.lines('As a dependency', 1))

  async function play(terminal: Terminal, lines: readonly string[]): Promise<void> {
    const address = `127.0.0.1:${await freePort()}`
    // With this setting npx fails rather than download a package named millrace.
    Object.assign(terminal.environment, { npm_config_yes: 'false' }, small && { MILLRACE_NATIVE: 'off' })
    for (const command of lines.flatMap((line) => line.replace(/ +#.*/, '').split(' && '))) {
      // Only the broker and its client get the address, because `npm test` must not see these variables.
      if (isServer(command)) {
        await terminal
          .launch(`setsid env KAFKA_LISTENERS=PLAINTEXT://${address} ${command}`)
          .waitForOutput(/listening on/)
        group = terminal.node.pid
      } else {
        const line = command.startsWith('npx ') ? `MILLRACE_BOOTSTRAP=${address} ${command}` : command
        await terminal.shell(line, { timeoutSeconds: TIMEOUT_SECONDS })
      }
      say(command)
    }
    if (group === null) return
    await terminal.shell(`millrace status --bootstrap ${address}`)
    pressCtrlC()
    await terminal.node.exited
    await until(() => existsSync(join(terminal.directory, 'millrace-data/.kafka_cleanshutdown')), 60_000)
    check(true, 'the broker is healthy, and Ctrl-C shuts it down cleanly')
  }
})
