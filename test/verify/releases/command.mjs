// Replaces `cli/millrace.ts` in a release's tests, so that their command lines run this package's command.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { text } from 'node:stream/consumers'

const COMMAND = process.env.MILLRACE_TESTS_COMMAND

/** The release of format 1 printed only the code of some errors. They now have a message before the code. */
const WORDS = 'there is no such topic or partition (UNKNOWN_TOPIC_OR_PARTITION)'
const EXPECTED = process.env.MILLRACE_TESTS_FORMAT === '1' ? 'UNKNOWN_TOPIC_OR_PARTITION' : WORDS
/** Text for people was reworded after the release of format 2: each phrase and table heading, with its earlier form. */
const PHRASES = {
  [WORDS]: EXPECTED,
  'connection refused': 'nobody listens there',
  ", '--broker <id>' and '--group <group>'": " and '--broker <id>'",
  'replication factor': 'replicas',
  'there is no committed offset to shift': 'nothing is committed that could be shifted',
}
const HEADINGS = { ISR: 'IN SYNC', 'REPLICATION FACTOR': 'REPLICAS', 'RETENTION HOLD': 'WAITED FOR', SOURCE: 'FROM' }

function inEarlierWords(output) {
  if (process.env.MILLRACE_TESTS_FORMAT >= 3) return output.split('\n')
  let lines = Object.entries(PHRASES)
    .reduce((rest, [now, earlier]) => rest.replaceAll(now, earlier), output)
    .split('\n')
  for (const [now, earlier] of Object.entries(HEADINGS)) {
    const at = `${lines[0]} `.indexOf(`  ${now} `) + 2
    if (at < 2) continue
    // A column is as wide as its heading, and numbers are aligned to the right.
    const resized = (cell) => cell.trim()[cell.startsWith(' ') ? 'padStart' : 'padEnd'](earlier.length)
    lines = lines.map((line, row) => {
      const cell = row === 0 ? earlier : resized(line.slice(at, at + now.length))
      return line === '' ? line : `${line.slice(0, at)}${cell}${line.slice(at + now.length)}`
    })
  }
  return lines
}

/** Resolves to the exit code, followed by the lines of the output. */
export async function millrace(line, bootstrap, { interrupt, onOutput } = {}) {
  const remote = bootstrap === undefined ? [] : ['--bootstrap', bootstrap]
  // This topic gets records from 1970, which the first retention check would delete in a run of more than 30 s.
  const kept = line === 'topic create orders -p 2' ? ['--config', 'retention.ms=-1'] : []
  const child = spawn(process.execPath, [COMMAND, ...line.split(' '), ...kept, ...remote], {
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
  const errors = inEarlierWords(stderr).map((each) => `! ${each}`)
  return [
    `exit ${exitCode}`,
    ...[...inEarlierWords(stdout), ...errors]
      .map((each) => each.replace(/(?<![\w-])[\w-]{22}(?![\w-])/, '<id>').trimEnd())
      .filter((each) => !/^!?$/.test(each)),
  ]
}
