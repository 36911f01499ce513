// One user's logins and requests cost the registry's other users nothing.
import { expect, test, vi } from 'vitest'
import { realClock } from '../../../src/base/lib/real-env.ts'
import { InFlightLimits } from '../../../src/services/registry/rest/in-flight-limits.ts'
import { LOGINS_KEPT_MAX, Logins } from '../../../src/services/registry/rest/logins.ts'

const caller = { principal: '', clientId: '', clientHost: '/127.0.0.1', listenerName: '' }

test("a user with very many tokens pushes no other user's login out", async () => {
  const checked: string[] = []
  const authenticate = async (header: string) => {
    checked.push(header)
    return { principal: header.split(' ')[0]!, expiresAtMs: null, proof: { logouts: 0 } }
  }
  const logins = new Logins({ authenticate, isCurrent: async () => true }, 0)
  const nowMs = vi.spyOn(realClock, 'nowMs').mockReturnValue(0)
  try {
    await logins.principalOf('bob', caller)
    for (let i = 0; i <= LOGINS_KEPT_MAX; i++) await logins.principalOf(`eve ${i}`, caller)
    expect(await logins.principalOf('bob', caller)).toBe('bob')
    expect(checked.filter((header) => header === 'bob')).toHaveLength(1)
  } finally {
    nowMs.mockRestore()
  }
})

test("a user's slow bodies leave room for the others", () => {
  const shares = new InFlightLimits()
  const hold = (principal: string) => {
    const holding = shares.begin()
    holding.belongTo(principal)
    holding.hold(4 << 20)
    return holding
  }
  const held = Array.from({ length: 24 }, () => hold('eve'))
  expect(() => hold('eve')).toThrow('busy')
  hold('bob')
  held[0]!.release()
  hold('eve')
})
