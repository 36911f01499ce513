// The CPU time of a whole process. Node does not report the rusage of a child, but the shell's `times` does.
import { type RunOptions, runToEnd } from '../../test/kit/run.ts'

const TIMED = '"$@" >/dev/null && times'

/** Runs the command to its end, and resolves to its CPU seconds. Without `inputPath` it reads `input`. */
export async function timesOf(
  command: readonly string[],
  { inputPath, env, ...options }: RunOptions & { readonly inputPath?: string },
): Promise<number> {
  const script = inputPath === undefined ? [TIMED, 'bash'] : [`<"$0" ${TIMED}`, inputPath]
  const output = await runToEnd(['bash', '-c', ...script, ...command], { ...options, env: { ...env, LC_ALL: 'C' } })
  // The second line has the times of the shell's children.
  const [, , user, system] = Array.from(
    output.matchAll(/(\d+)m([\d.]+)s/g),
    ([, minutes, rest]) => Number(minutes) * 60 + Number(rest),
  )
  return user! + system!
}
