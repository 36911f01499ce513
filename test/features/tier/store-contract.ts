// One contract for all stores: conditions, ranges, lists and removals.
import { expect } from 'vitest'
import { probeConditions } from '../../../src/features/tier/service/stores/probe.ts'
import type { Store } from '../../../src/features/tier/service/stores/store.ts'
import { keysIn } from './buckets.ts'

export async function expectContract(store: Store, name: string): Promise<void> {
  await probeConditions(store, name)
  expect(await store.get('t/0/manifest')).toBeNull()
  const first = await store.put('t/0/manifest', Buffer.from('one'), null)
  expect(await store.get('t/0/manifest')).toMatchObject({ bytes: Buffer.from('one'), etag: first })
  expect(await store.put('t/0/manifest', Buffer.from('two'), first)).not.toBeNull()
  for (const stale of [first, null]) expect(await store.put('t/0/manifest', Buffer.from('three'), stale)).toBeNull()
  await store.put('t/1/a.log', Buffer.from('0123456789'))
  expect(`${(await store.get('t/1/a.log', { position: 3, length: 4 }))!.bytes}`).toBe('3456')
  expect(await keysIn(store)).toEqual(['t/0/manifest', 't/1/a.log'])
  for (const _ of [1, 2]) await store.remove('t/1/a.log')
  expect(await keysIn(store)).toEqual(['t/0/manifest'])
  store.close()
}
