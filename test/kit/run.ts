// Runs a program to its end, within a time limit.
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { isFullTier } from './tier.ts'

const TIMEOUT_SECONDS = 120
const ERROR_CHARACTERS_MAX = 2000

export type Environment = Readonly<Record<string, string>>

export interface RunOptions {
  readonly input?: string | Uint8Array
  /** Receives stdout as it arrives, which is then not kept. */
  readonly onOutput?: (bytes: Buffer) => void
  readonly cwd?: string
  /** Variables in addition to those of this process. */
  readonly env?: Environment
  readonly timeoutSeconds?: number
}

export interface RunResult {
  /** The exit code: 124 after the timeout, null after a signal. */
  readonly code: number | null
  readonly stdout: string
  readonly stderr: string
}

/** A test that needs a program beyond the README's requirements is skipped without it, and in the quick tier. */
export function hasProgram(name: string): boolean {
  return isFullTier && spawnSync('sh', ['-c', 'command -v "$0"', name]).status === 0
}

export async function run(command: readonly string[], options: RunOptions = {}): Promise<RunResult> {
  const { input, onOutput, cwd, env, timeoutSeconds = TIMEOUT_SECONDS } = options
  const child = spawn('timeout', ['-k', '5', `${timeoutSeconds}`, ...command], { cwd, env: { ...process.env, ...env } })
  const stdout: Buffer[] = []
  const stderr: Buffer[] = []
  child.stdout.on('data', onOutput ?? ((bytes) => stdout.push(bytes)))
  child.stderr.on('data', (bytes) => stderr.push(bytes))
  child.stdin.on('error', () => undefined)
  child.stdin.end(input)
  const [code] = await once(child, 'close')
  return { code, stdout: Buffer.concat(stdout).toString(), stderr: Buffer.concat(stderr).toString() }
}

/** Resolves to the program's stdout. If the program fails, it rejects with the end of its output. */
export async function runToEnd(command: readonly string[], options?: RunOptions): Promise<string> {
  const { code, stdout, stderr } = await run(command, options)
  if (code === 0) return stdout
  throw new Error(`${command[0]}: exit ${code}: ${`${stdout}${stderr}`.trim().slice(-ERROR_CHARACTERS_MAX)}`)
}
