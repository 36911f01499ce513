// `produce` and `consume` while they run: a test feeds the one, and watches and interrupts the other.
import { PassThrough } from 'node:stream'
import { until } from '../../../kit/until.ts'
import { millrace } from '../millrace.ts'

export function following(line: string, bootstrap: string) {
  let interrupt!: () => void
  let written = ''
  const ended = millrace(line, bootstrap, {
    interrupt: new Promise<void>((resolve) => (interrupt = resolve)),
    onOutput: (text) => (written += text),
  })
  return {
    ended,
    sees: (text: string) => until(() => written.includes(`${text}\n`), 60_000),
    interrupt: () => {
      interrupt()
      return ended
    },
  }
}

export function feeding(line: string, bootstrap: string) {
  const input = new PassThrough()
  const ended = millrace(line, bootstrap, { input })
  return {
    write: (text: string) => input.write(text),
    end: () => {
      input.end()
      return ended
    },
  }
}
