// Uses an installed package as a new user would: starts a broker, produces a record, kills the broker, and consumes
// after a restart. The second start has TLS, for which the add-on must find the OpenSSL inside this Node.js.
import { join } from 'node:path'
import { TestAuthority } from '../../kit/certificates.ts'
import { NodeProcess } from '../../kit/node-process.ts'
import { runToEnd } from '../../kit/run.ts'
import { propertiesOf } from '../../kit/settings.ts'
import type { Report } from '../lib/verify.ts'

const timeoutSeconds = 300

/**
 * Prints whether the checksums are right (the constant is from RFC 3720), and how much faster they are than by tables.
 */
const CHECKSUMS = `
  const { crc32c, crc32cSoftware } = (await import(process.argv[1])).loadAddon()
  const bytes = new Uint8Array(2 ** 20)
  const bestMs = (sum) => Math.min(...Array.from({ length: 20 }, () => {
    const startedMs = performance.now()
    sum(bytes, 0, bytes.length, 0)
    return performance.now() - startedMs
  }))
  const isRight = crc32c(bytes, 0, 32, 0) === 0x8a9136aa && crc32c(bytes, 0, 2 ** 20, 0) === crc32cSoftware(bytes, 0, 2 ** 20, 0)
  console.log(JSON.stringify([isRight, bestMs(crc32cSoftware) / bestMs(crc32c)]))`

/** `node` is the command that runs Node.js for this project. */
export async function tryOut(name: string, node: string[], project: string, { check }: Report): Promise<void> {
  const manifest = await runToEnd([...node, '-p', "require.resolve('millrace/package.json')"], { cwd: project })
  const dist = join(manifest.trim(), '../dist')
  const checksums = [...node, '--input-type=module', '-e', CHECKSUMS, join(dist, 'apart/load.cjs')]
  const [isRight, speedup]: [boolean, number] = JSON.parse(await runToEnd(checksums, { timeoutSeconds }))
  // The add-on falls back to tables silently. Emulated CRC instructions are slower than tables, which also shows that
  // they are used.
  const usesInstructions = node[0]!.startsWith('qemu') ? speedup < 0.5 : speedup > 2
  check(
    isRight && usesInstructions,
    `${name}: CRC-32C uses the CPU's instructions, at ${speedup.toFixed(2)} times the speed`,
  )

  const millrace = [...node, join(dist, 'cli/millrace.js')]
  const authority = new TestAuthority()
  const start = async (protocol: 'PLAINTEXT' | 'SSL') => {
    const settings = authority.write(
      propertiesOf({ ...authority.brokerSettings(protocol), 'log.dirs': `${project}/data` }).join('\n'),
    )
    const properties = authority.write(propertiesOf(authority.clientSettings(protocol)).join('\n'))
    const command = [...millrace, 'start', settings]
    const broker = new NodeProcess(command, { cwd: project, stderrPath: `${project}.stderr` })
    const [address] = await broker.waitForOutput(/127\.0\.0\.1:\d+/)
    const client = (...words: string[]) =>
      runToEnd([...millrace, ...words, '--bootstrap', address, '--command-config', properties], {
        input: 'a kettle\n',
        timeoutSeconds,
      })
    return { broker, client }
  }
  const first = await start('PLAINTEXT')
  await first.client('produce', 'orders')
  await first.broker.kill()
  const second = await start('SSL')
  const consumed = await second.client('consume', 'orders', '--until-end')
  const exit = await second.broker.stop()
  await authority.remove()
  check(
    consumed === 'a kettle\n' && exit === 0,
    `${name}: after a kill it returns ${JSON.stringify(consumed)} over TLS, and exits with ${exit}`,
  )
}
