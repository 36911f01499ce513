// Does the gate notice every bug that the canaries of the core plant? Each is planted in a run of the gate's own test
// files, with the gate's seeds, and a test must fail. A canary patches classes, so it reaches only the test's thread.
//
//   npm run verify -- canaries [--only SIMULATION[/START OF A NAME]] … [--first-seed N]
//
// Another `--first-seed` shows what the gate would notice after a change of the product has moved its histories.
import { availableParallelism } from 'node:os'
import { canariesOf, SIMULATIONS, type Simulation } from '../simulation/planting/simulations.ts'
import { runPart, vitestCommand } from '../tiers/part.ts'
import { verify } from './lib/verify.ts'

const OPTIONS = {
  only: { type: 'string', multiple: true, default: [''] as string[] },
  'first-seed': { type: 'string', default: '1' },
} as const

await verify('canaries', OPTIONS, async ({ only, 'first-seed': firstSeed }, { check, say }) => {
  /** Resolves to the first line of the first failure. With an empty `canary` nothing is planted. */
  async function failureOf(files: readonly string[], canary: string): Promise<string | undefined> {
    if (files.length === 0) return undefined
    const { details } = await runPart({
      name: `canaries/${canary.replaceAll(/[^\w/]+/g, '-') || 'none'}`,
      command: vitestCommand('--tags-filter', '!long', ...files.map((path) => `test/${path}`)),
      env: { CANARY: canary, FIRST_SEED: firstSeed, HISTORIES_TIMES: '1' },
    })
    const failures = details.flatMap(({ name, failures }) => failures.map((failure) => `${name}: ${failure}`))
    // The tests after the first failure do not run, and the reporter counts that against them.
    const failure = failures.find((each) => !/is (skipped unexpectedly|unfinished, as when.*)$/.test(each))
    if (failure !== undefined && !files.some((path) => failure.startsWith(path))) throw new Error(failure)
    return failure?.split('\n')[0]
  }

  async function playAll(name: string, simulation: Simulation): Promise<string | undefined> {
    const { scripted, seeded } = simulation
    const canaries = Object.entries(await canariesOf(simulation))
    const waiting = canaries.filter(([bug]) => only.some((start) => `${name}/${bug}`.startsWith(start)))
    const count = waiting.length
    if (count === 0) return undefined
    const unplanted = await failureOf([...scripted, seeded], '')
    if (unplanted !== undefined) throw new Error(`without a canary, ${unplanted} fails`)
    let byScripts = 0
    let bySeeds = 0
    const playWaiting = async () => {
      while (waiting.length > 0) {
        const [bug, canary] = waiting.shift()!
        // A canary whose method is gone would fail every test.
        canary.install?.()()
        const inScript = await failureOf(scripted, `${name}/${bug}`)
        const failure = inScript ?? (await failureOf([seeded], `${name}/${bug}`))
        check(failure !== undefined, `${name}/${bug}\n         ${failure ?? 'no test fails'}`)
        if (inScript !== undefined) byScripts++
        else if (failure !== undefined) bySeeds++
      }
    }
    await Promise.all(Array.from({ length: availableParallelism() }, playWaiting))
    return `${name}: ${byScripts + bySeeds} of ${count} are noticed, ${byScripts} by scripts and ${bySeeds} by seeds`
  }

  const counts: string[] = []
  for (const [name, simulation] of Object.entries(SIMULATIONS)) {
    const line = await playAll(name, simulation)
    if (line !== undefined) counts.push(line)
  }
  if (counts.length === 0) throw new Error(`no canary begins with ${only.join(' or ')}`)
  for (const line of counts) say(line)
})
