// What `millrace apply` and the dry runs do to a cluster with an authorizer. A script runs the same against Apache
// Kafka.
import { match, ok, deepStrictEqual as same } from 'node:assert'
import { writeFileSync } from 'node:fs'
import { parseBlocks } from '../../../docs/manual.ts'
import { retry } from '../../../kit/until.ts'
import { millrace, type Session } from '../millrace.ts'

/** `target` has the options that name the cluster. The histories run in order, and write `file`. */
export function historiesOf(target: () => string, file: string): Record<string, () => Promise<void>> {
  const run = (line: string, session?: Session) => millrace(`${line} ${target()}`, undefined, session)
  const apply = (text: string, flags = ' --yes', session?: Session) => {
    writeFileSync(file, text)
    return run(`apply ${file}${flags}`, session)
  }
  /** Kafka's brokers learn of a change after it is acknowledged. */
  const shows = (line: string, pattern: RegExp) => retry(async () => match((await run(line)).join('\n'), pattern))
  const state = () =>
    Promise.all(
      ['topic list', 'config describe -t invoices', 'acl list', 'quota list', 'user list', 'feature list'].map((line) =>
        run(line),
      ),
    )
  const invoices = (text: string) => `topics:\n  invoices: {${text}}\n`
  return {
    async 'the manual works word for word'() {
      const [yaml, ...blocks] = parseBlocks('docs/administration.md').filter(
        ({ heading }) => heading === 'Apply a file',
      )
      writeFileSync(file, yaml!.lines.join('\n'))
      for (const { lines, output } of blocks) {
        let printed: string[] = []
        for (const line of lines) {
          printed = await run(line.replace(/^millrace | +#.*/g, '').replace('topics.yaml', file))
          same(printed[0], 'exit 0', printed.join('\n'))
          await shows('topic list', /invoices/)
        }
        same(printed.slice(1).join('\n'), output)
      }
    },

    async 'what cannot be done is refused before anything changes'() {
      const before = await state()
      const lines = await apply(
        `${invoices('partitions: 1, replication-factor: 2')}  fresh:\n  bad: {configs: {segment.bytes: 1}}`,
      )
      match(
        lines.join('\n'),
        /^exit 1\n.*:2: invoices has 3 partitions.*\n.*:2: invoices has replication factor 1, not 2.*\n.*:4: bad: .*segment.bytes.*\n.*nothing was changed$/,
      )
      match((await apply('topics: {fresh: }', '')).join('\n'), /^exit 1\n.*without a terminal, pass --yes$/s)
      same((await apply('topics: {fresh: }', '', { ask: async () => '' })).at(-1), '! millrace: nothing was changed')
      same(await state(), before)
    },

    async 'a yes counts only for the difference that was shown'() {
      const meanwhile = async () => {
        await run('config set -t invoices retention.ms=-1')
        await shows('config describe -t invoices', /retention.ms +-1/)
        return 'y'
      }
      const text = invoices('configs: {retention.ms: 172800000}')
      match((await apply(text, '', { ask: meanwhile })).at(-1)!, /the cluster has changed since/)
      same(await apply(text, '', { ask: async () => 'Yes', isShown: true }), [
        'exit 0',
        '~ topic invoices: retention.ms -1 -> 172800000  DELETES DATA: records expire sooner',
        '1 change, 1 of which deletes data',
        'applied 1 change',
      ])
    },

    async 'a value that the broker spells otherwise is no difference'() {
      const text = invoices(
        'configs: {retention.bytes: 9223372036854775807, min.cleanable.dirty.ratio: 1e-1, preallocate: FALSE, cleanup.policy: "delete, compact", retention.ms: -1}',
      )
      const { changes, applied } = JSON.parse((await apply(text, ' --yes --json')).slice(1).join(''))
      same(
        [applied, changes[0].to, changes[3].deletes],
        [5, '9223372036854775807', 'only the latest record of each key stays'],
      )
      same(await apply(text), ['exit 0', 'nothing to do'])
    },

    async 'a dry run changes nothing, and fails where the change would'() {
      await run('user add carol --generate')
      await shows('user list', /carol/)
      const before = await state()
      for (const line of [
        'topic create fresh',
        'topic alter invoices -p 9',
        'topic delete invoices',
        'topic delete-records invoices:0 --all',
        'config set -t invoices retention.ms=1',
        'config delete -t invoices retention.ms',
        'acl add -p User:bob -o Read -t invoices',
        'acl remove -p User:alice -o Read -t invoices',
        'quota set -u bob producer_byte_rate=1',
        'quota delete -u alice',
        'user add bob',
        'user delete carol',
        'feature set transaction.version=1 --downgrade',
      ])
        match((await run(`${line} --dry-run`)).join('\n'), /^exit 0\n.* \(dry run\)$/)
      for (const line of [
        'topic create invoices',
        'topic alter invoices -p 1',
        'topic delete none',
        'topic delete-records invoices --before 9',
        'config set -t invoices retention.ms=soon',
        'acl remove -p User:bob -o Read -t invoices',
        'quota set -u bob producer_byte_rate=1.5',
        'user add carol',
        'user delete bob',
        'feature set transaction.version=99',
      ])
        same((await run(`${line} --dry-run`))[0], 'exit 1', line)
      ok((await run('topic delete invoices --dry-run --json')).includes('  "isDryRun": true'))
      same(await run('topic create invoices -p 1 --if-not-exists'), ['exit 0', 'invoices exists'])
      same((await run('topic create invoices -p 9 --if-not-exists'))[0], 'exit 1')
      same(await run('user add carol --generate --if-not-exists'), ['exit 0', 'User:carol exists'])
      same(await run('topic alter none -p 9 --if-exists'), ['exit 0', 'none does not exist'])
      same(await run('topic delete none --if-exists'), ['exit 0'])
      same(await run('topic describe none --if-exists'), ['exit 0'])
      same(await state(), before)
    },

    async 'a dry run keeps a group and its offsets'() {
      await shows('group reset-offsets readers -t invoices:0 --to-earliest', /^exit 0/)
      match((await run('group delete none --dry-run')).join(), /^exit 1.*no such group/)
      same(await run('group delete readers --dry-run'), ['exit 0', 'deleted readers (dry run)'])
      same(await run('group delete-offsets readers -t invoices:0 --dry-run'), [
        'exit 0',
        'deleted the offset of invoices-0 (dry run)',
      ])
      match((await run('group describe readers')).join('\n'), /readers +invoices +0 +0/)
    },

    async 'only --prune deletes what the file does not mention'() {
      await run('topic create _schemas')
      const text = `${invoices('configs: {cleanup.policy: [compact, delete]}')}quotas: []\nacls: [{principal: User:alice, operation: read, topic: invoices}]`
      same(await apply(text), ['exit 0', 'nothing to do'])
      match((await apply(invoices(''), ' --yes --prune acls'))[1]!, /--prune acls needs the section acls/)
      const flags = ' --yes --prune topics,configs --prune acls,quotas'
      same((await apply(text, flags)).sort(), [
        '- acl Allow User:alice from * to Describe Topic invoices',
        '- quota user=(default), client-id=backfill: request_percentage 50',
        '- quota user=alice: producer_byte_rate 5000000',
        '- topic customers  DELETES DATA: all its records',
        '- topic invoices: min.cleanable.dirty.ratio 0.1 -> 0.5',
        '- topic invoices: preallocate false -> false',
        '- topic invoices: retention.bytes 9223372036854775807 -> -1',
        '- topic invoices: retention.ms -1 -> 604800000  DELETES DATA: records expire sooner',
        '8 changes, 2 of which delete data',
        'applied 8 changes',
        'exit 0',
      ])
      same(await apply(text, flags), ['exit 0', 'nothing to do'])
    },
  }
}
