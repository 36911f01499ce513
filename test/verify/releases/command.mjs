// Replaces `cli/millrace.ts` in the last release's tests, so that their command lines run this package's command.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { pipeline } from 'node:stream/promises'

const COMMAND = process.env.MILLRACE_TESTS_COMMAND

/** Resolves to the exit code, followed by the lines of the output. */
export async function millrace(line, bootstrap, { input = [], interrupt, onOutput } = {}) {
  const remote = bootstrap === undefined ? [] : ['--bootstrap', bootstrap]
  // This topic gets records from 1970, which the first retention check would delete in a run of more than 30 s.
  const kept = line === 'topic create orders -p 2' ? ['--config', 'retention.ms=-1'] : []
  const words = typeof line === 'string' ? line.split(' ') : line
  const child = spawn(process.execPath, [COMMAND, ...words, ...kept, ...remote])
  // A command that reads nothing may have exited before its input is written.
  pipeline(Readable.from(input), child.stdin).catch(() => undefined)
  const exited = once(child, 'close')
  interrupt?.then(() => child.kill('SIGINT'))
  let stdout = ''
  child.stdout.setEncoding('utf8').on('data', (piece) => {
    stdout += piece
    onOutput?.(piece)
  })
  const stderr = await text(child.stderr)
  const [exitCode] = await exited
  const errors = stderr.split('\n').map((each) => `! ${each}`)
  return [
    `exit ${exitCode}`,
    ...[...stdout.split('\n'), ...errors]
      .map((each) => each.replace(/(?<![\w-])[\w-]{22}(?![\w-])/, '<id>').trimEnd())
      .filter((each) => !/^!?$/.test(each)),
  ]
}
