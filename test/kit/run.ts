// Runs a program to its end, within a time limit.
import { type ChildProcess, type ChildProcessWithoutNullStreams, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'

const TIMEOUT_SECONDS = 120
const ERROR_CHARACTERS_MAX = 2000
/** The exit code of a program that has met one of its time limits. */
export const TIMED_OUT = 124

export type Environment = Readonly<Record<string, string>>

export interface RunOptions {
  readonly input?: string | Uint8Array
  /** Receives stdout as it arrives, which is then not kept. */
  readonly onOutput?: (bytes: Buffer) => void
  /** The same for stderr. */
  readonly onError?: (bytes: Buffer) => void
  readonly cwd?: string
  /** Variables in addition to those of this process. */
  readonly env?: Environment
  /** With 0 there is no such limit. */
  readonly timeoutSeconds?: number
  /** The program is ended when it has printed nothing for this long. */
  readonly silenceSeconds?: number
}

export interface RunResult {
  /** The exit code: `TIMED_OUT` after a time limit, null after a signal. */
  readonly code: number | null
  readonly stdout: string
  readonly stderr: string
}

/** A test that needs a program beyond the README's requirements is skipped without it. */
export function hasProgram(name: string): boolean {
  return spawnSync('sh', ['-c', 'command -v "$0"', name]).status === 0
}

/** `timeout` gives each program a process group of its own, which no signal to this one's group reaches. */
const running = new Set<ChildProcess>()
process.once('exit', () => {
  for (const child of running) child.kill('SIGTERM')
})

export async function run(command: readonly string[], options: RunOptions = {}): Promise<RunResult> {
  const { input, onOutput, onError, cwd, env, timeoutSeconds = TIMEOUT_SECONDS, silenceSeconds } = options
  const child = spawn('timeout', ['-k', '5', `${timeoutSeconds}`, ...command], { cwd, env: { ...process.env, ...env } })
  running.add(child)
  const stdout: Buffer[] = []
  const stderr: Buffer[] = []
  child.stdout.on('data', onOutput ?? ((bytes) => stdout.push(bytes)))
  child.stderr.on('data', onError ?? ((bytes) => stderr.push(bytes)))
  if (silenceSeconds !== undefined) limitSilence(child, silenceSeconds)
  child.stdin.on('error', () => undefined)
  child.stdin.end(input)
  const [code] = await once(child, 'close').finally(() => running.delete(child))
  return { code, stdout: Buffer.concat(stdout).toString(), stderr: Buffer.concat(stderr).toString() }
}

/** `timeout` takes SIGALRM for the end of its time, and then signals the program's whole process group. */
function limitSilence(child: ChildProcessWithoutNullStreams, seconds: number): void {
  const timer = setTimeout(() => child.kill('SIGALRM'), seconds * 1000)
  for (const stream of [child.stdout, child.stderr]) stream.on('data', () => timer.refresh())
  child.once('close', () => clearTimeout(timer))
}

/** Resolves to the program's stdout. If the program fails, it rejects with the end of its output. */
export async function runToEnd(command: readonly string[], options?: RunOptions): Promise<string> {
  const { code, stdout, stderr } = await run(command, options)
  if (code === 0) return stdout
  throw new Error(`${command[0]}: exit ${code}: ${`${stdout}${stderr}`.trim().slice(-ERROR_CHARACTERS_MAX)}`)
}
