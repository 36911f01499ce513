// Gets a new password from a terminal, a pipe or a file. It is never an argument, which other users of the machine
// could see.
import { createReadStream } from 'node:fs'
import { createInterface } from 'node:readline'
import { type Readable, Writable } from 'node:stream'
import { boundedBytes } from '../../../base/lib/bounded-bytes.ts'
import { decodeText } from '../../../base/lib/utf8-text.ts'
import { InputError, type RecordStreams } from '../terminal.ts'

const BYTES_MAX = 4096

/** Reads stdin without a `file`, or if that is `-`. */
export async function readPassword(file: string | undefined, streams: RecordStreams): Promise<string> {
  if (file !== undefined && file !== '-') return passwordOf(createReadStream(file), file)
  if (streams.askSecret === undefined) return passwordOf(streams.input, 'stdin')
  const password = checked(await streams.askSecret('Password: '), 'the terminal')
  if (password !== (await streams.askSecret('Again: '))) throw new InputError('the two passwords differ')
  return password
}

/** The line editor writes its echo nowhere. */
export function askSecret(prompt: string): Promise<string> {
  const output = new Writable({ write: (_chunk, _encoding, done) => done() })
  const editor = createInterface({ input: process.stdin, output, terminal: true, historySize: 0 })
  process.stderr.write(prompt)
  return new Promise<string>((resolve, reject) => {
    editor.once('line', resolve).once('close', () => reject(new InputError('no password was entered')))
  }).finally(() => {
    editor.close()
    process.stderr.write('\n')
  })
}

/** A byte order mark and the line ends at its end are not part of the password. */
async function passwordOf(input: Readable, source: string): Promise<string> {
  const text = await boundedBytes(input, BYTES_MAX)
    .then(decodeText)
    .catch(({ code, message }) => {
      throw new InputError(`no password can be read from ${source}: ${code ?? message}`)
    })
  return checked(text.replace(/[\r\n]+$/, ''), source)
}

function checked(password: string, source: string): string {
  if (password === '') throw new InputError(`the password from ${source} is empty: give one, or use --generate`)
  if (/\p{Cc}/u.test(password))
    throw new InputError(`the password from ${source} has several lines, or a control character`)
  return password
}
