// Traces a broker's system calls, and parses the trace into the begins and ends of calls, in the order in which strace
// saw them.
import { readFileSync } from 'node:fs'

export interface Call {
  readonly name: string
  /** The line on which the call begins, with its arguments. */
  readonly text: string
  /** The return value, or NaN if the trace has none. */
  result: number
}

export interface TraceEvent {
  readonly call: Call
  readonly isBegin: boolean
}

/** Returns the `tracer` of a broker. The trace shows the first `stringBytes` of each buffer. */
export function strace(path: string, calls: string, stringBytes = 0): string[] {
  return [
    'strace',
    '-D',
    '-f',
    '-x',
    '-yy',
    `-s${stringBytes}`,
    '-e',
    'signal=none',
    '-e',
    `trace=${calls}`,
    '-o',
    path,
  ]
}

export function readTrace(path: string): TraceEvent[] {
  const events: TraceEvent[] = []
  const inProgress = new Map<string, Call>()
  for (const text of readFileSync(path, 'latin1').split('\n')) {
    const [, thread, name] = /^(\d+) +(?:<\.\.\. \w+ resumed>|(\w+)\()/.exec(text) ?? []
    if (thread === undefined) continue
    const call = name === undefined ? inProgress.get(thread) : { name, text, result: Number.NaN }
    if (call === undefined) continue
    if (name !== undefined) events.push({ call, isBegin: true })
    if (text.endsWith('<unfinished ...>')) inProgress.set(thread, call)
    else {
      call.result = Number(/ = (-?\d+)[^=]*$/.exec(text)?.[1])
      events.push({ call, isBegin: false })
    }
  }
  return events
}

/** Returns the buffers of a vectored call. With -x, strace prints a whole string in hex if one byte is not text. */
export function buffersOf({ text }: Call): Buffer[] {
  return [...text.matchAll(/iov_base="((?:[^"\\]|\\.)*)"/g)].map(([, quoted = '']) =>
    quoted.startsWith('\\x') ? Buffer.from(quoted.replaceAll('\\x', ''), 'hex') : Buffer.from(quoted, 'latin1'),
  )
}
