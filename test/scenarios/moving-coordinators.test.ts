// The partitions of coordinators move between shards, and neither their clients nor a scrape can tell.
import { expect, onTestFinished, test } from 'vitest'
import { startBroker } from '../kit/broker-process.ts'
import { Client, createTopic } from '../kit/client.ts'
import { removeDirectory, temporaryDirectory } from '../kit/directories.ts'
import { commit, findCoordinators } from '../kit/group-client.ts'
import { restlessOptions } from '../kit/large-host.ts'
import { freePort } from '../kit/ports.ts'
import { until } from '../kit/until.ts'

const GROUPS = Array.from({ length: 12 }, (_, number) => `group-${number}`)

test('every commit succeeds, and every scrape has every group once', async () => {
  const directory = temporaryDirectory('moving-coordinators')
  const httpPort = await freePort()
  const settings = { 'millrace.http.listener': `127.0.0.1:${httpPort}`, 'millrace.journal.bytes': 16 << 20 }
  const broker = await startBroker(restlessOptions({ directory: `${directory}/data`, settings }))
  onTestFinished(() => broker.kill().then(() => removeDirectory(directory)))
  const clients = await Promise.all(GROUPS.map(() => Client.connect(broker.port)))
  await createTopic(clients[0]!, 't', 1)
  for (const [i, group] of GROUPS.entries()) {
    await findCoordinators(clients[i]!, [group])
    await until(async () => (await commit(clients[i]!, group, 't', { 0: 0 }))[0] === 0)
  }

  const endCount = () => broker.log.split('shards have ended').length
  const endsBefore = endCount()
  let isOver = false
  const commitAll = GROUPS.map(async (group, i) => {
    while (!isOver) expect(await commit(clients[i]!, group, 't', { 0: 0 })).toEqual([0])
  })
  const scrape = async () => {
    // The second end follows a whole cycle under this load.
    while (endCount() < endsBefore + 2) {
      const text = await (await fetch(`http://127.0.0.1:${httpPort}/metrics`)).text()
      const shown = Array.from(
        text.matchAll(/^millrace_group_committed_offset\{group="([^"]+)"/gm),
        ([, group]) => group,
      )
      expect(shown.toSorted()).toEqual(GROUPS.toSorted())
    }
    isOver = true
  }
  await Promise.all([scrape(), ...commitAll])
  expect(broker.log).toContain('the load is gathered')
})
