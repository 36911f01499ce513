// npm runs this in a clone, after an install and before it packs. It builds dist/, and links the command into
// node_modules/.bin, where a project that depends on millrace has it too.
import { spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, rmSync, symlinkSync, writeFileSync, writeSync } from 'node:fs'

const COMMAND = 'dist/cli/millrace.js'
const LINK = 'node_modules/.bin/millrace'

// npx prepares the clone too. A build would replace the files under a broker that is running from them.
if (process.env.npm_command === 'exec' && existsSync(COMMAND)) process.exit(0)

// The bundler lists hundreds of files, so its output is shown only after a failure.
const { status, stdout } = spawnSync('npm run build:ts', { shell: true, stdio: ['ignore', 'pipe', 'inherit'] })
if (status !== 0) {
  writeSync(2, stdout ?? '')
  process.exit(status ?? 1)
}

mkdirSync('node_modules/.bin', { recursive: true })
if (process.platform === 'win32') {
  // Windows lets only administrators make links. cmd and PowerShell run the first file, and Git Bash the second.
  writeFileSync(`${LINK}.cmd`, `@node "%~dp0../../${COMMAND}" %*\r\n`)
  writeFileSync(LINK, `#!/bin/sh\nexec node "$(dirname "$0")/../../${COMMAND}" "$@"\n`)
  // `npm start` begins with `exec`, or sh would keep npm's signals from the broker. cmd lacks that word, so it gets a
  // command of that name which runs its arguments.
  writeFileSync('node_modules/.bin/exec.cmd', '@%*\r\n')
} else {
  rmSync(LINK, { force: true })
  symlinkSync(`../../${COMMAND}`, LINK)
}
