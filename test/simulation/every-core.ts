// Plays seeds on every core, each in a child process.
import { type ChildProcess, fork } from 'node:child_process'
import { fileURLToPath } from 'node:url'

export interface Seeds {
  /** The program that each child runs: see `serveSeeds`. */
  readonly program: string
  readonly workers: number
  readonly first: number
  isDone(next: number): boolean
}

/** Resolves to the first seed that was not played. After Ctrl-C it finishes the seeds in flight. */
export async function playOnEveryCore<Report>(seeds: Seeds, onReport: (report: Report) => void): Promise<number> {
  const { program, workers, first, isDone } = seeds
  let next = first
  let isStopped = false
  for (const signal of ['SIGINT', 'SIGTERM'] as const) {
    process.once(signal, () => {
      isStopped = true
    })
  }
  await Promise.all(
    Array.from({ length: workers }, async () => {
      const child = fork(fileURLToPath(program), process.argv.slice(2))
      while (!isStopped && !isDone(next)) onReport(await playInChild<Report>(child, next++))
      child.disconnect()
    }),
  )
  return next
}

/** Runs in a child: plays the seeds that the parent sends. */
export function serveSeeds<Report>(play: (seed: number) => Report | Promise<Report>): void {
  // A terminal sends SIGINT to the children too. The seed in flight is played to its end.
  process.on('SIGINT', () => undefined)
  process.on('message', async (seed: number) => process.send!(await play(seed)))
  process.on('disconnect', () => process.exit())
}

function playInChild<Report>(child: ChildProcess, seed: number): Promise<Report> {
  return new Promise((resolve, reject) => {
    const gone = (code: number | null) => reject(new Error(`seed ${seed} ended its process with ${code}`))
    child.once('exit', gone)
    child.once('message', (report: Report) => {
      child.off('exit', gone)
      resolve(report)
    })
    child.send(seed)
  })
}
