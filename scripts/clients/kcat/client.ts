// Debian's kcat, a command line client on librdkafka.

import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { runToEnd } from '../../../test/kit/run.ts'
import { propertiesOf } from '../../../test/kit/settings.ts'
import { splitLines } from '../../../test/verify/lib/corpus.ts'
import { CODECS } from '../../../test/verify/lib/records.ts'
import type { ClientDriver, ClientEvent, TopicParameters } from '../lib/client.ts'
import { librdkafkaSettings } from '../lib/security.ts'

export default {
  name: 'kcat',
  codecs: CODECS,
  isIdempotent: true,
  strategies: ['eager', 'cooperative'],
  commits: ['auto'],
  lacksOauth: true,
  installed() {
    const { stdout } = spawnSync('kcat', ['-V'], { encoding: 'utf8' })
    const found = /Version (\S+) .*librdkafka (\S+)/.exec(stdout ?? '')
    if (found === null) throw new Error('kcat is not installed: apt-get install kcat')
    return { command: ['kcat'], version: found[1]!, runtime: `librdkafka ${found[2]}` }
  },

  /** Runs one kcat for each partition. */
  async produce(_, { topic, codec, file, partitions, ...broker }) {
    await Promise.all(
      splitLines(readFileSync(file), partitions).map(({ bytes }, partition) => {
        const where = ['-P', '-t', topic, '-p', `${partition}`]
        return runToEnd([...kcat(broker), ...where, '-z', codec, '-X', 'acks=all'], { input: bytes })
      }),
    )
  },

  feed(_, { topic, ...broker }) {
    const settings = ['acks=all', 'enable.idempotence=true', 'linger.ms=5'].flatMap((each) => ['-X', each])
    return { command: [...kcat(broker), '-P', '-t', topic, '-K', ' ', ...settings] }
  },

  consume(_, { topic, group, strategy, sessionMs, hasKeys = false, ...broker }) {
    // -E: kcat keeps running while all brokers are down.
    const format = ['-E', '-u', '-f', hasKeys ? '%p %o %k %s\n' : '%p %o %s\n']
    if (group === null) return { command: [...kcat(broker), '-C', '-t', topic, '-o', 'beginning', ...format] }
    const settings = {
      'session.timeout.ms': sessionMs,
      'heartbeat.interval.ms': 500,
      'auto.offset.reset': 'earliest',
      'auto.commit.interval.ms': 500,
      'partition.assignment.strategy': strategy === 'cooperative' ? 'cooperative-sticky' : 'range',
    }
    const options = Object.entries(settings).flatMap(([key, value]) => ['-X', `${key}=${value}`])
    return { command: [...kcat(broker), ...options, ...format, '-G', group, topic], translate }
  },
} satisfies ClientDriver

function kcat({ bootstrap, security }: Omit<TopicParameters, 'topic'>): string[] {
  return ['kcat', '-b', bootstrap, ...propertiesOf(librdkafkaSettings(security)).flatMap((each) => ['-X', each])]
}

/**
 * kcat reports on stderr: "% Group NAME rebalanced (memberid …): assigned: TOPIC [0], TOPIC [1]", or "% Group NAME
 * rebalanced:
 * incremental assignment of 2 partition(s) (memberid …): TOPIC [0], TOPIC [1]".
 */
function translate(line: Buffer, stream: string): Buffer | ClientEvent | null {
  if (stream === 'stdout') return line
  const found = /^% Group \S+ rebalanced.*?(assign|revoke)/.exec(line.toString())
  if (found === null) return null
  const partitions = [...line.toString().matchAll(/ \[(\d+)\]/g)].map(([, partition]) => Number(partition))
  return { event: found[1] === 'assign' ? 'assigned' : 'revoked', partitions }
}
