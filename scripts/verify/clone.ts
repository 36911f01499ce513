// Runs the install commands of README.md and docs/install.md word for word, in a fresh clone of HEAD.
//
//   npm run verify -- clone [--small] [--keep]     needs the npm registry, a compiler, and what scripts/prebuild.mjs needs
//
// `--small` installs once and without the add-on, and leaves out `npm test` and the prebuilt add-ons.
import { join } from 'node:path'
import { Page } from '../../test/docs/manual.ts'
import { isServer, Terminal } from '../../test/docs/terminal.ts'
import { freePort } from '../../test/kit/ports.ts'
import { runToEnd } from '../../test/kit/run.ts'
import { ROOT, verify } from './lib/verify.ts'

const TIMEOUT_SECONDS = 3600
const readme = new Page('README.md')
const install = new Page('docs/install.md')

await verify('clone', {}, async ({ small }, { directory, check, say }) => {
  await runToEnd(['git', 'clone', '--quiet', ROOT, join(directory, 'millrace')])
  const [clone, project] = [new Terminal(join(directory, 'millrace')), new Terminal(join(directory, 'project'))]
  project.write('package.json', '{ "name": "project", "private": true }\n')
  const skipped = new Set(small ? ['npm test', 'npm run build:prebuilt'] : [])

  await play(clone, readme.lines('millrace'))
  await play(clone, install.lines('From a clone'))
  await play(clone, install.lines('As a dependency'))
  await play(project, install.lines('As a dependency', 1))

  async function play(terminal: Terminal, lines: readonly string[]): Promise<void> {
    const address = `127.0.0.1:${await freePort()}`
    // With this setting npx fails rather than download a package named millrace.
    Object.assign(terminal.environment, { npm_config_yes: 'false' }, small && { MILLRACE_NATIVE: 'off' })
    for (const command of lines.flatMap((line) => line.replace(/ +#.*/, '').split(' && '))) {
      if (skipped.has(command)) {
        say(`left out: ${command}`)
        continue
      }
      // Only the broker and its client get the address, because `npm test` must not see these variables.
      if (isServer(command))
        await terminal.launch(`env KAFKA_LISTENERS=PLAINTEXT://${address} ${command}`).waitForOutput(/listening on/)
      else
        await terminal.shell(command.startsWith('npx ') ? `MILLRACE_BOOTSTRAP=${address} ${command}` : command, {
          timeoutSeconds: TIMEOUT_SECONDS,
        })
      if (small && command === 'npm ci') skipped.add(command)
      say(command)
    }
    if (!lines.some((line) => line.includes(' start'))) return
    await terminal.shell(`millrace status --bootstrap ${address}`)
    check((await terminal.node.stop()) === 0, 'the broker is healthy, and exits with 0 on a signal')
  }
})
