// The Node API while a cluster is being upgraded.
import { expect, onTestFinished, test } from 'vitest'
import { createTopics } from '../../kit/admin.ts'
import { startCluster } from '../../kit/cluster.ts'
import { removeDirectory, temporaryDirectory } from '../../kit/directories.ts'
import { LONG } from '../../kit/tier.ts'
import { installRelease, releaseOf } from '../../verify/lib/releases.ts'
import { connect, EARLIEST, QUICK_GROUPS } from './package.ts'

const DELAY_MS = 8000

test(
  'a worker holds a delayed job whose leader ignores delays, although the other brokers keep them',
  LONG,
  async () => {
    const directory = temporaryDirectory('mixed-releases')
    const release = installRelease(releaseOf('8896dcfe').commit)
    const cluster = await startCluster(directory, {
      settings: QUICK_GROUPS,
      launch: (id) => (id === 3 ? { release } : {}),
    })
    onTestFinished(() => cluster.close().then(() => removeDirectory(directory)))
    await cluster.withClient(1, (client) => createTopics(client, [{ name: 'jobs', assignments: [[3]] }]))
    const log = await connect({ bootstrap: cluster.addressOf(1) })
    onTestFinished(() => log.close())

    const handledMs = new Map<string, number>()
    log.work({ group: 'workers', topics: ['jobs'], config: EARLIEST }, ({ value }) => {
      handledMs.set(`${value}`, Date.now())
    })
    const topic = await log.topic('jobs')
    await topic.send({ value: 'now' })
    await expect.poll(() => handledMs.has('now')).toBe(true)
    const sentMs = Date.now()
    await topic.send({ value: 'later' }, { delayMs: DELAY_MS })
    await expect.poll(() => handledMs.get('later')).toBeDefined()
    expect(handledMs.get('later')).toBeGreaterThanOrEqual(sentMs + DELAY_MS)
  },
)
