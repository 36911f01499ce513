// Holds the verdicts and the printed forms of generated schemas against Apache Avro's Java library.
import { join } from 'node:path'
import { jarsOf } from '../../../scripts/clients/lib/java.ts'
import { runToEnd } from '../../kit/run.ts'
import { pairOf, parse, rulesOf } from '../../services/registry/generated.ts'
import { listed } from '../lib/parts.ts'
import type { Report } from '../lib/verify.ts'

export async function avro({ check }: Report, count: number): Promise<void> {
  const pairs = Array.from({ length: count }, (_, i) => pairOf('AVRO', i + 1))
  const command = [
    'java',
    '-cp',
    jarsOf(['org.apache.avro:avro:1.12.2']),
    join(import.meta.dirname, 'AvroVerdicts.java'),
  ]
  const lines = (await runToEnd(command, { input: pairs.map((pair) => pair.join('\t')).join('\n') })).split('\n')
  const verdicts = [] as string[]
  const forms = [] as string[]
  for (const [i, pair] of pairs.entries()) {
    const [verdict, printed] = lines[i]!.split('\t')
    const { text } = parse('AVRO', pair[0])
    // Java ignores logical types, so it also takes a decimal of another scale.
    const rules = rulesOf('AVRO', ...pair).split('; ')
    if (rules.every((rule) => /^$|LOGICAL_TYPE_MISMATCH$/.test(rule)) !== (verdict === 'COMPATIBLE'))
      verdicts.push(`seed ${i + 1}, ${verdict}: ${pair.join(' ')}`)
    if (text !== printed) forms.push(`seed ${i + 1}: ${text} ${printed}`)
  }
  const compatible = lines.filter((line) => line.startsWith('COMPATIBLE')).length
  check(
    verdicts.length === 0,
    `${verdicts.length} of ${count} verdicts differ; ${compatible} pairs are compatible${listed(verdicts)}`,
  )
  check(forms.length === 0, `${forms.length} of ${count} schemas are printed otherwise${listed(forms)}`)
}
