// The part `lines`: the CPU of `millrace produce` and `millrace consume` for many lines, beside that of kcat.
import { writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { millraceCommand } from '../../test/kit/broker-process.ts'
import { seededIntegers } from '../../test/kit/random.ts'
import { say, tableHead, tableRow } from '../compare/page.ts'
import { timesOf } from '../lib/cpu-times.ts'
import { Build, PARTITIONS } from '../schemas/build.ts'
import { cellsOf } from '../schemas/turns.ts'
import type { PartOptions } from './options.ts'

const INPUTS = {
  small: { count: 1_000_000, wordCount: 8 },
  large: { count: 20_000, wordCount: 1500 },
}
/** With --small, an input has this share of its lines. */
const SMALL_SHARE = 0.002
const WORD_COUNT = 2000
/** One word in this many has a letter beyond ASCII. */
const ACCENTED_ONE_IN = 100

const FORMS = {
  values: (_key: string, value: string) => value,
  keyed: (key: string, value: string) => `${key}\t${value}`,
  json: (key: string, value: string) => JSON.stringify({ key, value }),
}
type Form = keyof typeof FORMS

/** kcat reads no JSON and no format, so there it gets the same records with a separator. */
const PRODUCING: Record<string, { form: Form; ours: string[] }> = {
  values: { form: 'values', ours: [] },
  keys: { form: 'keyed', ours: ['-k', '\t'] },
  json: { form: 'json', ours: ['--json'] },
  format: { form: 'keyed', ours: ['-F', '%k\\t%v'] },
}
const FORMAT = '%t %p %o %T %k %s\\n'
const CONSUMING = {
  values: { ours: [], kcat: [] },
  keys: { ours: ['--show', 'key'], kcat: ['-K', '\t'] },
  json: { ours: ['--json'], kcat: ['-J'] },
  format: { ours: ['-F', FORMAT], kcat: ['-f', FORMAT] },
}

export async function compareLines({ seed, samples, rows, before, directory, isSmall }: PartOptions): Promise<void> {
  const build = await Build.start(resolve(import.meta.dirname, '../..'), join(directory, 'broker'))
  const millrace = (release: string, ...words: string[]) =>
    millraceCommand([...words, '-b', build.bootstrap], {}, { release })
  const kcat = (topic: string, ...words: string[]) => ['kcat', '-q', '-b', build.bootstrap, '-t', topic, ...words]
  const row = async (name: string, ours: (release: string) => Promise<number>, theirs: () => Promise<number>) => {
    const contenders = [() => ours(build.release), theirs, ...(before === null ? [] : [() => ours(before)])]
    say(tableRow(name, ...cellsOf(await inTurns(contenders, samples))))
  }
  const intoNewTopic = async (commandFor: (topic: string) => string[], path: string) => {
    const topic = await build.newTopic(null)
    return timesOf(commandFor(topic), { inputPath: path }).finally(() => build.deleteTopics([topic]))
  }

  say(
    '\n## Lines\n',
    `CPU seconds of the whole command, with its start. A topic has ${PARTITIONS} partitions. The output is dropped.\n`,
    tableHead('work', 'millrace', 'kcat', 'millrace / kcat', ...(before === null ? [] : ['before', 'now / before'])),
  )
  try {
    for (const [size, { count, wordCount }] of Object.entries(INPUTS)) {
      const chosen = <Way>(work: string, ways: Record<string, Way>) =>
        Object.entries(ways)
          .map(([way, flags]) => ({ name: `${work} ${size} ${way}`, ...flags }))
          .filter(({ name }) => rows.test(name))
      const written = new Map<Form, string>()
      const fileOf = (form: Form) =>
        written.getOrInsertComputed(form, () => {
          const path = join(directory, form)
          writeFileSync(path, textOf(form, seed, Math.ceil(count * (isSmall ? SMALL_SHARE : 1)), wordCount))
          return path
        })

      for (const { name, form, ours } of chosen('produce', PRODUCING)) {
        const [flags, theirForm] = form === 'values' ? [[], form] : [['-K', '\t'], 'keyed' as const]
        await row(
          name,
          (release) => intoNewTopic((topic) => millrace(release, 'produce', topic, ...ours), fileOf(form)),
          () => intoNewTopic((topic) => kcat(topic, '-P', ...flags), fileOf(theirForm)),
        )
      }

      const consuming = chosen('consume', CONSUMING)
      if (consuming.length === 0) continue
      const topic = await build.newTopic(null)
      await timesOf(kcat(topic, '-P', '-K', '\t'), { inputPath: fileOf('keyed') })
      for (const { name, ours, kcat: flags } of consuming) {
        await row(
          name,
          (release) => timesOf(millrace(release, 'consume', topic, '--until-end', ...ours), {}),
          () => timesOf(kcat(topic, '-C', '-e', ...flags), {}),
        )
      }
      await build.deleteTopics()
    }
  } finally {
    await build.close()
  }
}

/** Resolves to each contender's samples. The order is A B C, C B A. */
async function inTurns(contenders: readonly (() => Promise<number>)[], rounds: number): Promise<number[][]> {
  const all = contenders.map((run) => ({ run, samples: [] as number[] }))
  for (let round = 0; round < rounds; round++)
    for (const { run, samples } of round % 2 === 0 ? all : all.toReversed()) samples.push(await run())
  return all.map(({ samples }) => samples)
}

/** Each value is an object of JSON, whose text has `wordCount` words on average. A seed gives all forms one content. */
function textOf(form: Form, seed: number, count: number, wordCount: number): string {
  const below = seededIntegers(seed)
  const letters = () => String.fromCharCode(...Array.from({ length: 2 + below(8) }, () => 0x61 + below(26)))
  const words = Array.from({ length: WORD_COUNT }, () => letters() + (below(ACCENTED_ONE_IN) === 0 ? 'é' : ''))
  const lines = Array.from({ length: count }, (_, id) => {
    const text = Array.from({ length: wordCount / 2 + below(wordCount + 1) }, () => words[below(WORD_COUNT)]).join(' ')
    return FORMS[form](`user-${below(1_000_000)}`, JSON.stringify({ id, cents: below(100_000), text }))
  })
  return `${lines.join('\n')}\n`
}
