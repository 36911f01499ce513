// Every node writes. `npm run verify -- schemas --only race` does it with processes, kill -9 and compaction.
import { afterAll, expect, test } from 'vitest'
import { millracePackage, numbered, Rest } from './rest.ts'

const cluster = await millracePackage.Cluster.start({ memory: true, schemaRegistry: true })
const nodes = cluster.schemaRegistryUrls.map((url) => new Rest(url))
afterAll(() => cluster.close())

test('what one node has acknowledged, the next one serves at once', async () => {
  for (let i = 0; i < 9; i++) {
    const { id } = await nodes[i % 3]!.register('turns', numbered(i))
    expect(await nodes[(i + 1) % 3]!.call('GET /subjects/turns/versions/latest')).toMatchObject({ id, version: i + 1 })
    expect(await nodes[(i + 2) % 3]!.codeOf(`GET /schemas/ids/${id}`)).toBe(200)
  }
})

test("racing registrations get one id for each schema, while the topic's leader is killed", async () => {
  const leader = await cluster.leaderOf('_schemas')
  const all = Array.from({ length: 60 }, (_, i) => {
    const register = (node: number) => nodes[node % 3]!.register(`race-${i % 7}`, numbered(100 + (i % 20)))
    return register(i).catch(() => register(i + 1))
  })
  await Promise.race(all)
  await cluster.kill(leader)
  const ids = (await Promise.all(all)).map(({ id }) => id)
  expect([new Set(ids).size, ids]).toEqual([20, ids.map((_, i) => ids[i % 20])])
  await cluster.restart(leader)
  const lists = await Promise.all(nodes.map((node) => node.call('GET /schemas?subjectPrefix=race')))
  expect([lists[0].length, lists[1], lists[2]]).toEqual([60, lists[0], lists[0]])
})
