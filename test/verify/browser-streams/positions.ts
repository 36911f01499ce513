// Where a viewer resumes, and when it gets a `reset` instead.
import { valuesIn } from '../../apps/node-api/package.ts'
import { until } from '../../kit/until.ts'
import type { Report } from '../lib/verify.ts'
import type { Site } from './site.ts'
import { expectShown } from './viewers.ts'

const HEARTBEAT_MS = 100

export async function silentStart(site: Site, report: Report) {
  await site.send('7', 'old')
  const judges = await site.judges()
  await site.whileAway(() => site.send('7', 'missed'))
  await expectShown(report, judges, ['missed'], 'a viewer that has had no record resumes where it began')
}

export async function rareKey(site: Site, report: Report) {
  site.options = { heartbeatMs: HEARTBEAT_MS }
  const [page, source] = await site.judges()
  await site.send('7', 'first')
  await site.send('8', ...Array(100).fill('other'))
  // The page has no sign of a heartbeat, so this waits for several at the other judge.
  await until(() => source.events.filter(({ lastEventId }) => lastEventId === '0-1-101').length > 3)
  await site.whileAway(async () => {
    await site.log.admin.deleteRecords({ topic: 'orders' }, 'end')
    await site.send('7', 'second')
  })
  await expectShown(report, [page, source], ['first', 'second'], 'heartbeats keep the id ahead of retention')
}

export async function retention(site: Site, report: Report) {
  const [page, source] = await site.judges()
  await site.send('7', 'seen')
  await expectShown(report, [page, source], ['seen'], 'it has a record')
  await site.whileAway(async () => {
    await site.send('7', 'deleted')
    await site.log.admin.deleteRecords({ topic: 'orders' }, 'end')
  })
  await until(async () => source.resetCount() === 2 && (await page.shown()).length === 0)
  await site.send('7', 'new')
  await expectShown(report, [page, source], ['new'], 'an id that retention has passed gets a reset')

  const ahead = await site.source('7', '0-1-1000')
  await until(() => ahead.resetCount() === 1)
  report.check(ahead.events.at(-1)!.lastEventId === '0-1-3', 'an id beyond the end gets a reset to the end')
}

export async function compaction(site: Site, report: Report) {
  const config = { 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0', 'segment.ms': '100' }
  site.topic = await site.log.topic('states', { partitions: 1, config })
  const source = await site.source()
  await site.send('7', 'seen')
  await expectShown(report, [source], ['seen'], 'it has a record')
  await site.whileAway(async () => {
    await site.send('7', 'replaced', 'last')
    await until(async () => {
      await site.send('8', 'other')
      return !(await valuesIn(site.topic)).includes('replaced')
    })
  })
  await expectShown(report, [source], ['seen', 'last'], 'an id stays valid when compaction has removed its offset')
}

export async function growth(site: Site, report: Report) {
  site.options = { heartbeatMs: HEARTBEAT_MS }
  const [page, source] = await site.judges()
  await site.send('7', 'before')
  await expectShown(report, [page, source], ['before'], 'it has a record')
  await site.log.admin.addPartitions('orders', 4)
  await until(async () => source.resetCount() === 2 && (await page.shown()).length === 0)
  const { partition } = await site.topic.send({ key: '7', value: 'after' })
  report.check(partition !== 0, `the key has moved to partition ${partition}`)
  await expectShown(report, [page, source], ['after'], 'it gets a reset, and follows the key')
}

export async function recreation(site: Site, report: Report) {
  const recreate = async (...values: string[]) => {
    await site.log.admin.deleteTopic('orders')
    site.topic = await site.log.topic('orders', { partitions: 1 })
    await site.send('7', ...values)
  }
  const source = await site.source()
  await site.send('7', 'a')
  await expectShown(report, [source], ['a'], 'it has a record')
  await site.whileAway(() => recreate('b', 'c'))
  await expectShown(report, [source], ['a', 'c'], 'a limit: it cannot tell that the topic was created again meanwhile')

  // The viewer returns only when its old offset is in range again.
  const recreating = recreate('d', 'e', 'f')
  site.admit = () => recreating.then(() => true)
  await recreating
  await until(() => source.resetCount() === 2)
  await site.send('7', 'g')
  await expectShown(report, [source], ['g'], 'a viewer that is connected then gets a reset')
}
