// These tests run from the sources on one thread, so that they can see the engine's requests to its shard.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, expect, test, vi } from 'vitest'
import { CallerChannels } from '../../../src/apps/engine/caller-channels.ts'
import { Engine } from '../../../src/apps/engine/engine.ts'

const directory = mkdtempSync(join(tmpdir(), 'millrace-tail-'))

afterEach(() => rmSync(directory, { recursive: true, force: true }))

test('a tail sends one watch, and is notified when records come', async () => {
  const settings = { 'millrace.journal.bytes': 12 << 20 }
  const engine = await Engine.open({ dir: directory, shards: 0, settings })
  try {
    const log = await engine.topic('events')
    await log.appendMany(0, [{ value: 'before' }])
    const watch = vi.spyOn(CallerChannels.prototype, 'watch')
    const next = log.tail(0).next()
    for (let i = 0; i < 100; i++) await log.offsets(0)
    expect(watch).toHaveBeenCalledTimes(1)
    await log.appendMany(0, [{ value: 'after' }])
    expect(`${(await next).value?.value}`).toBe('after')
  } finally {
    await engine.close()
  }
})

test('a record that is appended while the end is asked for is followed', async () => {
  const engine = await Engine.open({ dir: directory, shards: 0, settings: { 'millrace.journal.bytes': 12 << 20 } })
  try {
    const log = await engine.topic('others')
    for (let i = 0; i < 50; i++) {
      const next = log.tail(0).next()
      await log.appendMany(0, [{ value: `${i}` }])
      expect(`${(await next).value?.value}`).toBe(`${i}`)
    }
  } finally {
    await engine.close()
  }
})
