import { expect, test } from 'vitest'
import { LoginTurns } from '../../../src/base/http/login-turns.ts'
import { BusyError } from '../../../src/base/lib/keyed-limits.ts'
import { nextTurn } from '../../../src/base/lib/timers.ts'

const LIMITS = { runningMax: 1, addressRunningMax: 1, addressInFlightMax: 16 }
const never = () => new Promise<never>(() => undefined)

test('guesses at one name wait for the delay of the last, and hold up no other name or address', async () => {
  const turns = new LoginTurns(LIMITS)
  let guesses = 0
  const guess = async () => {
    guesses++
    return null
  }
  for (let i = 0; i < 8; i++) void turns.run('here', 'alice', guess, never)
  await expect(turns.run('here', 'alice', guess, never)).rejects.toThrow(BusyError)
  expect(await turns.run('here', 'bob', async () => 'in')).toBe('in')
  expect(await turns.run('there', 'alice', async () => 'in')).toBe('in')
  expect(guesses).toBe(1)
})

test('an address with many names gets no more turns than another', async () => {
  const turns = new LoginTurns(LIMITS)
  const order: string[] = []
  const logIn = (address: string, name: string) =>
    turns.run(address, name, () => nextTurn().then(() => order.push(address)))
  const flood = Array.from({ length: 16 }, (_, i) => logIn('flood', `${i}`))
  await expect(logIn('flood', 'more')).rejects.toThrow(BusyError)
  await Promise.all([...flood, logIn('other', 'bob')])
  expect(order.indexOf('other')).toBe(1)
})
