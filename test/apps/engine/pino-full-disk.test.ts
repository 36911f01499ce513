// millrace/pino on a disk that another program fills.
import { fileURLToPath } from 'node:url'
import { afterAll, describe, test } from 'vitest'
import { removeDirectory, temporaryDirectory } from '../../kit/directories.ts'
import { killNodes, NodeProcess } from '../../kit/node-process.ts'
import { hasSmallDisks, SmallDisk } from '../../kit/small-disk.ts'
import { until } from '../../kit/until.ts'
import { Engine, upTo, valuesIn } from '../node-api/package.ts'

const directory = temporaryDirectory('pino-full-disk')
afterAll(() => killNodes().then(() => removeDirectory(directory)))
const LOGGER = fileURLToPath(new URL('./steered-logger.mjs', import.meta.url))

async function startLogger(disk: SmallDisk, name: string, lineBytes = 100) {
  const command = [process.execPath, LOGGER, `${disk.path}/log`, name, `${lineBytes}`]
  const child = new NodeProcess(command, { stderrPath: `${directory}/${name}.log` })
  await child.waitForOutput(/ready/)
  let count = 0
  return {
    child,
    async logThousand() {
      count += 1000
      child.signal('SIGUSR2')
      await child.waitForOutput(new RegExp(`logged ${count}\n`))
    },
    hasSaid: (text: string) => until(() => child.log.includes(text)),
  }
}

async function linesOn(disk: SmallDisk): Promise<{ name?: string; n?: number; lostCount?: number }[]> {
  const engine = await Engine.open({ dir: `${disk.path}/log`, settings: { 'millrace.journal.bytes': 12 << 20 } })
  const lines = await valuesIn(await engine.topic('lines'))
  await engine.close()
  return lines.map((line) => JSON.parse(line))
}

describe.skipIf(!hasSmallDisks).concurrent('pino on a full disk', () => {
  test('the lines of the host and of a guest wait for space, and are stored once and in order', async ({ expect }) => {
    const disk = await SmallDisk.mount(`${directory}/short`, 64)
    const loggers = [await startLogger(disk, 'host', 2000), await startLogger(disk, 'guest', 2000)]
    for (const each of loggers) await each.logThousand()
    disk.fill()
    for (const _ of upTo(2)) for (const each of loggers) await each.logThousand()
    for (const each of loggers) await each.hasSaid('still retrying')
    disk.free()
    for (const each of loggers) await each.logThousand()
    expect(await Promise.all(loggers.map(({ child }) => child.stop()))).toEqual([0, 0])

    const lines = await linesOn(disk)
    for (const name of ['host', 'guest'])
      expect(lines.filter((line) => line.name === name).map(({ n }) => n)).toEqual(upTo(4000))
  })

  test('a guest whose host is killed meanwhile takes over when there is space', async ({ expect }) => {
    const disk = await SmallDisk.mount(`${directory}/takeover`, 64)
    const killed = await startLogger(disk, 'killed')
    const heir = await startLogger(disk, 'heir')
    await killed.child.kill()
    disk.fill()
    await heir.logThousand()
    await heir.hasSaid('still retrying')
    disk.free()
    expect(await heir.child.stop()).toBe(0)
    expect((await linesOn(disk)).map(({ n }) => n)).toEqual(upTo(1000))
  })

  test('lines beyond the memory are dropped, and counted on standard error and in their place', async ({ expect }) => {
    const disk = await SmallDisk.mount(`${directory}/long`, 160)
    const logger = await startLogger(disk, 'flood', 20_000)
    disk.fill()
    for (const _ of upTo(3)) await logger.logThousand()
    await logger.hasSaid('lines are dropped from now on')
    disk.free()
    await logger.child.stop()

    const lines = await linesOn(disk)
    expect(lines.filter(({ lostCount }) => lostCount !== undefined)).toHaveLength(1)
    let next = 0
    for (const { n, lostCount } of lines) {
      if (lostCount === undefined) expect(n).toBe(next)
      else expect(logger.child.log).toContain(`${lostCount} lines are lost`)
      next += lostCount ?? 1
    }
    expect(next).toBe(3000)
  })

  test('a process that ends before there is space says how many lines it leaves', async ({ expect }) => {
    const disk = await SmallDisk.mount(`${directory}/ending`, 64)
    const logger = await startLogger(disk, 'ending', 2000)
    disk.fill()
    await logger.logThousand()
    await logger.hasSaid('still retrying')
    await logger.child.stop()
    disk.free()

    const [, told] = /the transport is ending, and at least (\d+) records were not/.exec(logger.child.log) ?? []
    expect((await linesOn(disk)).length + Number(told)).toBeGreaterThanOrEqual(1000)
  })
})
