// Takes the place of `test/cli/millrace.ts` in a release's tests: the same lines are then typed to this package's command.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { text } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'

const COMMAND = fileURLToPath(new URL('../../dist/cli/millrace.js', import.meta.url))

/** The release of format 1 gave only the code of some errors. They are in words now, with the code behind them. */
const WORDS = 'there is no such topic or partition (UNKNOWN_TOPIC_OR_PARTITION)'
const EXPECTED = process.env.MILLRACE_TESTS_FORMAT === '1' ? 'UNKNOWN_TOPIC_OR_PARTITION' : WORDS

/** The exit code, then what was written, line by line. */
export async function millrace(line, bootstrap, { interrupt, onOutput } = {}) {
  const remote = bootstrap === undefined ? [] : ['--bootstrap', bootstrap]
  const child = spawn(process.execPath, [COMMAND, ...line.split(' '), ...remote], {
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  const exited = once(child, 'close')
  interrupt?.then(() => child.kill('SIGINT'))
  let stdout = ''
  child.stdout.setEncoding('utf8').on('data', (piece) => {
    stdout += piece
    onOutput?.(piece)
  })
  const stderr = await text(child.stderr)
  const [exitCode] = await exited
  const errors = stderr.split('\n').map((each) => `! ${each.replace(WORDS, EXPECTED)}`)
  return [
    `exit ${exitCode}`,
    ...[...stdout.split('\n'), ...errors]
      .map((each) => each.replace(/(?<![\w-])[\w-]{22}(?![\w-])/, '<id>').trimEnd())
      .filter((each) => !/^!?$/.test(each)),
  ]
}
