// A store is damaged at random, and then restored. No object with records may go, and each record comes back or lies in
// a gap that is named.
import { cpSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { batchOf } from '../../kit/batches.ts'
import { produce } from '../../kit/client.ts'
import { Random } from '../../kit/random.ts'
import { numbers, offsetOf, RETAINING, untilEvicted } from '../../kit/tiered-topic.ts'
import { endTransaction, initProducer, whenComplete, write } from '../../kit/transaction-client.ts'
import { until } from '../../kit/until.ts'
import { FIRST_SEED, seedsOf } from '../../simulation/seeds.ts'
import { scratch, start } from './node.ts'

const SEEDS = seedsOf(4)
/** Up to this many further seeds are played until one restore has had gaps and one has not. */
const FURTHER_SEEDS = 40
const QUICK = { ...RETAINING, 'millrace.tier.roll.ms': 30, 'transaction.state.log.num.partitions': 1 }

type Node = Awaited<ReturnType<typeof start>>

const recordsOf = async (node: Node) =>
  (await node.command('consume events:0 --until-end --show offset'))
    .split('\n')
    .slice(1)
    .filter((line) => !line.includes('there is no record at'))

/** Some transactions are aborted, and some span runs. It has every manifest on the way. */
async function writeHistory() {
  const node = await start(QUICK, { 'local.retention.bytes': 0 })
  const manifests: Buffer[] = []
  for (const round of numbers(0, 8)) {
    const producer = await initProducer(node.client, 'shop')
    await produce(node.client, 'events', 0, batchOf([`plain ${round}`, 'and another']))
    await write(node.client, producer, 'events', [[0, `first ${round}`]])
    if (round % 2 === 1) await node.untilStatus('waits for an open transaction')
    await write(node.client, producer, 'events', [[0, `second ${round}`]], 1)
    await endTransaction(node.client, producer, round % 3 > 0)
    await whenComplete(node.client, 'shop')
    await untilEvicted(node.client, await offsetOf(node.client, -1))
    manifests.push(readFileSync(`${node.directory}/${await node.keys('manifest')}`))
  }
  await node.untilSaved()
  const records = await recordsOf(node)
  await node.broker.stop()
  return { directory: node.directory, manifests, records, keys: await node.keys() }
}

function damage(path: string, random: Random): void {
  const bytes = readFileSync(path)
  const at = random.below(bytes.length - 1)
  if (random.chance(3)) rmSync(path)
  else writeFileSync(path, random.chance(2) ? bytes.subarray(0, at) : bytes.fill(bytes[at]! ^ 0x55, at, at + 1))
}

test('a restore from a damaged store deletes no object, and names each gap', {
  timeout: 180_000 + (SEEDS.length + FURTHER_SEEDS) * 10_000,
}, async () => {
  const history = await writeHistory()
  const objects = history.keys.slice(0, -1)
  const manifest = history.keys.at(-1)!
  const baseOf = (key: string) => Number(/\/(\d{20})-/.exec(key)![1])
  const outcomes = new Set<boolean>()
  for (let seed = FIRST_SEED; SEEDS.includes(seed) || outcomes.size < 2; seed++) {
    expect(seed, 'all restores have had gaps, or none has').toBeLessThan(FIRST_SEED + SEEDS.length + FURTHER_SEEDS)
    const random = new Random(seed)
    const directory = scratch()
    cpSync(history.directory, directory, { recursive: true })
    if (seed % 4 === 1) writeFileSync(`${directory}/${manifest}`, random.oneOf(history.manifests.slice(0, -1)))
    else if (seed % 4 > 1) damage(`${directory}/${manifest}`, random)
    const oneIn = random.oneOf([2, 6, 20, 1000])
    const damaged = objects.filter(() => random.chance(oneIn))
    for (const key of damaged) damage(`${directory}/${key}`, random)
    const contents = () =>
      objects.map((key) => existsSync(`${directory}/${key}`) && readFileSync(`${directory}/${key}`, 'hex'))
    const before = contents()

    const node = await start({ ...QUICK, 'millrace.tier.url': `file://${directory}` }, null)
    const verified = await node.offline('tier verify')
    const refusal = await node.restore('--all --force')
    const gaps = Array.from(refusal.matchAll(/offsets (\d+) to (\d+) are lost/g), ([, from, to]) =>
      numbers(Number(from), Number(to) + 1),
    ).flat()
    const said = `seed ${seed}: ${refusal}`
    expect(verified, said).toMatch(damaged.length > 0 || seed % 4 > 0 ? /^exit 1/ : /^exit 0/)
    expect(refusal, said).toMatch(gaps.length > 0 ? /^exit 1/ : /^exit 0/)
    outcomes.add(gaps.length > 0)
    if (gaps.length > 0) expect(await node.restore('--all --force --accept-loss'), said).toMatch(/^exit 0/)

    const records = await recordsOf(node)
    const runOf = (offset: number) => objects.map(baseOf).findLast((base) => base <= offset)
    expect(records, said).toEqual(
      history.records.filter((line) => records.includes(line) || !gaps.includes(Number.parseInt(line, 10))),
    )
    expect(
      gaps.filter((offset) => !damaged.map(baseOf).includes(runOf(offset)!)),
      said,
    ).toEqual([])

    // The new leader sweeps after its uploads, and after a restart.
    expect(await node.resume('--all'), said).toMatch(/^exit 0/)
    await node.crash()
    await until(
      async () => (await produce(node.client, 'events', 0, batchOf(numbers(0, 50).map(String)))).errorCode === 0,
    )
    await untilEvicted(node.client, await offsetOf(node.client, -1))
    expect(contents(), said).toEqual(before)
    expect(await node.offline('tier verify'), said).toMatch(/^exit 0/)
    await node.broker.stop()
    process.stdout.write(`seed ${seed}: ${damaged.length} objects are damaged, and ${gaps.length} offsets lost\n`)
  }
})
