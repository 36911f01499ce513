// Single nodes with two shards that know each other as mirror sources, and keep their ports across restarts.

import { expect } from 'vitest'
import { EARLIEST, LATEST } from '../../../src/base/model/offset-marks.ts'
import { batchBaseOffset, batchCrc, batchLastOffset } from '../../../src/base/wire/record-batch.ts'
import { Client as AdminClient } from '../../../src/client/client.ts'
import { queryMirrors } from '../../../src/features/mirror/admin/mirrors.ts'
import type { MirrorState } from '../../../src/features/mirror/model/mirror.ts'
import { millrace } from '../../apps/cli/millrace.ts'
import { batchOf, forEachBatch, type TestRecord } from '../../kit/batches.ts'
import { type Client, createTopic, fetch, offsetAt, produce } from '../../kit/client.ts'
import { commit, committed, findCoordinators, type Joined, join, sync } from '../../kit/group-client.ts'
import { freePort } from '../../kit/ports.ts'
import type { NodeSettings } from '../../kit/settings.ts'
import { PLACE_BY_TIER, TestBroker } from '../../kit/test-broker.ts'

const QUICK = {
  'millrace.shards': 2,
  'millrace.mirror.interval.ms': 50,
  'offsets.topic.num.partitions': 1,
  'transaction.state.log.num.partitions': 1,
  'share.coordinator.state.topic.num.partitions': 1,
  'group.initial.rebalance.delay.ms': 0,
}

export class Site {
  broker!: TestBroker
  client!: Client
  readonly settings: NodeSettings

  constructor(settings: NodeSettings) {
    this.settings = settings
  }

  async start(more: NodeSettings = {}): Promise<this> {
    if (this.broker === undefined) this.broker = await TestBroker.start(this.settings, PLACE_BY_TIER)
    else await this.broker.start({ ...this.settings, ...more })
    this.client = await this.broker.connect()
    return this
  }

  run(line: string, input?: string): Promise<string[]> {
    return millrace(line, `127.0.0.1:${this.broker.port}`, input === undefined ? {} : { input: [input] })
  }

  /** Resolves to the lines of a command that must succeed. */
  async ok(line: string, input?: string): Promise<string[]> {
    const [exit, ...lines] = await this.run(line, input)
    expect(exit, `${line}\n${lines.join('\n')}`).toBe('exit 0')
    return lines
  }

  /** Each further argument is a batch. */
  async create(
    topic: string,
    configs: Record<string, string | number>,
    ...batches: (string | TestRecord)[][]
  ): Promise<void> {
    expect((await createTopic(this.client, topic, 1, configs)).errorCode).toBe(0)
    await this.write(topic, ...batches)
  }

  async write(topic: string, ...batches: (string | TestRecord)[][]): Promise<void> {
    for (const records of batches) expect((await produce(this.client, topic, 0, batchOf(records))).errorCode).toBe(0)
  }

  async range(topic: string, partition = 0): Promise<number[]> {
    return Promise.all(
      [EARLIEST, LATEST].map(async (mark) => (await offsetAt(this.client, topic, partition, mark)).offset),
    )
  }

  untilRange(topic: string, start: number, end: number): Promise<void> {
    return expect.poll(() => this.range(topic), { timeout: 20_000 }).toEqual([start, end])
  }

  untilStatus(pattern: RegExp): Promise<void> {
    return expect.poll(async () => (await this.run('mirror status')).join('\n'), { timeout: 20_000 }).toMatch(pattern)
  }

  async storedState(topic: string): Promise<MirrorState> {
    const client = await AdminClient.connect({ host: '127.0.0.1', port: this.broker.port })
    const { topics } = await queryMirrors(client, 'stored').finally(() => client.close())
    return topics.find(({ name }) => name === topic)!.state
  }

  /** Resolves to the offset and the CRC of every batch. */
  async batches(topic: string): Promise<string[]> {
    const found = [] as string[]
    const [start, end] = await this.range(topic)
    for (let offset = start!; offset < end!;) {
      const { bytes, errorCode } = await fetch(this.client, topic, 0, offset, { maxWaitMs: 100 })
      expect(errorCode).toBe(0)
      forEachBatch(bytes, (view, at) => {
        found.push(`${batchBaseOffset(view, at)} ${batchCrc(view, at)}`)
        offset = batchLastOffset(view, at) + 1
      })
    }
    return found
  }

  async committed(group: string, topic: string): Promise<number | undefined> {
    return (await committed(this.client, group, topic, [0])).offsets[0]
  }

  async commit(group: string, topic: string, offset: number): Promise<void> {
    await findCoordinators(this.client, [group])
    await expect.poll(() => commit(this.client, group, topic, { 0: offset })).toEqual([0])
  }

  /** Resolves to the member, whose group is stable. */
  async joinGroup(group: string): Promise<Joined> {
    const member = await join(this.client, group, '', 30_000, 'consumer')
    expect((await sync(this.client, group, member)).errorCode).toBe(0)
    return member
  }
}

const started: Site[] = []

export async function startSites<Name extends string>(
  settings: Record<Name, NodeSettings>,
): Promise<Record<Name, Site>> {
  const ports = new Map<Name, number>()
  for (const name in settings) ports.set(name, await freePort())
  const sources = Object.fromEntries(
    Array.from(ports, ([name, port]) => [`millrace.mirror.source.${name}.bootstrap.servers`, `127.0.0.1:${port}`]),
  )
  const sites = Array.from(
    ports,
    ([name, port]) =>
      [
        name,
        new Site({ ...QUICK, ...sources, listeners: `PLAINTEXT://127.0.0.1:${port}`, ...settings[name] }),
      ] as const,
  )
  started.push(...(await Promise.all(sites.map(([, site]) => site.start()))))
  return Object.fromEntries(sites) as Record<Name, Site>
}

export async function stopSites(): Promise<void> {
  await Promise.all(started.splice(0).map(({ broker }) => broker.destroy()))
}
