import { expect, test } from 'vitest'
import { takePairs, validOf } from '../../bench/compare/pairs.ts'

test("peers share millrace's samples, and only one with a void pair runs again", async () => {
  let order = ''
  const side = (name: string, paces: number[]) => async () => {
    order += name
    return { values: { pace: paces.shift()! } }
  }
  const peers = [side('B', [10, 10, 10]), side('C', [20, 5, 20, 20])].map((sample) => ({ run: 1, sample }))
  const all = await takePairs({ pairs: 3, pace: 'pace', ours: side('A', [1, 2, 3, 4]), peers })
  const paces = all.map(({ pairs }) =>
    validOf(pairs).map((pair) => `${pair.ours.values.pace}:${pair.theirs.values.pace}`),
  )
  expect(order).toBe('ABCCBAABCCA')
  expect(paces.map(String)).toEqual(['1:10,2:10,3:10', '1:20,3:20,4:20'])
})
