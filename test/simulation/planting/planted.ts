// The canary that `verify canaries` has chosen for this run of vitest. `CANARY` is `SIMULATION/NAME`.
import type { Canary } from '../canary.ts'
import { canariesOf, SIMULATIONS } from './simulations.ts'

const planted = process.env.CANARY ? await canaryAt(process.env.CANARY) : undefined
let undo: (() => void) | undefined

/**
 * A patch may keep state, which must not reach the next test or history. Returns the bug that a simulation builds into
 * its own parts, if the canary has one.
 */
export function plantAnew(): unknown {
  undo?.()
  undo = planted?.install?.()
  return planted?.bug
}

async function canaryAt(path: string): Promise<Canary<unknown, unknown>> {
  const [simulation = '', ...name] = path.split('/')
  const canary = simulation in SIMULATIONS ? (await canariesOf(SIMULATIONS[simulation]!))[name.join('/')] : undefined
  if (canary === undefined) throw new Error(`there is no canary ${path}`)
  return canary
}
