// Counts the CPU of a command from its start to its exit.
import { runToEnd } from '../../test/kit/run.ts'

/** Node does not report the rusage of a child. The shell's `times` does, in its second line. */
const TIMED = '"$@" <"$0" >/dev/null && times'

/** The command reads the file at `inputPath`, and its output is dropped. */
export async function cpuSecondsOf(command: readonly string[], inputPath = '/dev/null'): Promise<number> {
  const output = await runToEnd(['bash', '-c', TIMED, inputPath, ...command], { env: { LC_ALL: 'C' } })
  const [, , user, system] = Array.from(
    output.matchAll(/(\d+)m([\d.]+)s/g),
    ([, minutes, rest]) => Number(minutes) * 60 + Number(rest),
  )
  return user! + system!
}
