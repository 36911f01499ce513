// The millrace command, run in the test's own process.
import { Readable, Writable } from 'node:stream'
import { Command } from 'commander'
import { addCommands } from '../../../src/apps/cli/commands.ts'

export interface Session {
  /** The chunks of the command's standard input. */
  readonly input?: readonly (string | Uint8Array)[] | AsyncIterable<string>
  /** The output is a terminal. */
  readonly isShown?: boolean
  /** Answers the command's questions, as a user at a terminal does. */
  readonly ask?: (prompt: string) => Promise<string>
  /** Ends the command as Ctrl-C does. */
  readonly interrupt?: Promise<unknown>
  /** It is called with each piece of output as it is written. */
  readonly onOutput?: (text: string) => void
}

/** Resolves to the exit code, followed by the lines of output. Lines of stderr begin with `! `. */
export async function millrace(
  line: string | readonly string[],
  bootstrap?: string,
  session: Session = {},
): Promise<string[]> {
  const { input = [], isShown = false, interrupt, onOutput } = session
  const out: string[] = []
  const records: Buffer[] = []
  let exitCode = 0
  const write = (mark: string) => (text: string) => {
    out.push(...text.split('\n').map((each) => `${mark}${each}`))
  }
  const command = new Command('millrace')
  const terminal = {
    writeOut: (text: string) => {
      write('')(text)
      onOutput?.(text)
    },
    writeError: write('! '),
    setExitCode: (code: number) => {
      exitCode = code
    },
    streams: {
      input: Readable.from(input, { objectMode: false }),
      output: new Writable({
        write(bytes, _encoding, done) {
          records.push(Buffer.from(bytes))
          onOutput?.(bytes.toString())
          done()
        },
      }),
      isShown,
      ask: session.ask,
      onInterrupt: (stop: () => void) => void interrupt?.then(stop),
    },
  }
  addCommands(command, terminal, 'no program')
  const silence = (each: Command): void => {
    each.exitOverride().configureOutput({ writeOut: write(''), writeErr: write('! ') })
    each.commands.forEach(silence)
  }
  silence(command)
  try {
    const remote = bootstrap === undefined ? [] : ['--bootstrap', bootstrap]
    await command.parseAsync([...(typeof line === 'string' ? line.split(' ') : line), ...remote], { from: 'user' })
  } catch (error) {
    exitCode = (error as { exitCode: number }).exitCode
  }
  const written = Buffer.concat(records).toString('latin1')
  return [
    `exit ${exitCode}`,
    ...(written === '' ? [] : written.replace(/\n$/, '').split('\n')),
    ...out
      .map((each) => each.replace(/(?<![\w-])[\w-]{22}(?![\w-])/, '<id>').trimEnd())
      .filter((each) => !/^!?$/.test(each)),
  ]
}
