// Writes the tables of docs/settings.md from the definitions in src/config/: `npm run docs:settings`.
//
// A test fails when the page is older than the definitions.
import { readFileSync, writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { DEFINITIONS, type Definition } from '../src/config/definitions.ts'
import { HARMLESS_SETTINGS } from '../src/config/harmless-settings.ts'
import { PROTECTIVE_SETTINGS } from '../src/config/protective-settings.ts'
import { type TopicConfig, topicConfigs } from '../src/config/topic-configs.ts'

export const SETTINGS_PAGE = fileURLToPath(new URL('../docs/settings.md', import.meta.url))

/** A setting is listed in the first section whose pattern matches its name. */
const SECTIONS: readonly (readonly [title: string, names: RegExp])[] = [
  ['Node', /^(process\.roles|node\.id|broker\.(id|rack))$/],
  ['Cluster', /^(broker|initial\.broker|log\.dir\.failure|controller\.quorum|(millrace\.)?metadata)\./],
  ['Replication', /^(replica|auto\.leader|leader|unclean)\./],
  ['Listeners', /listener|^security\.inter|^millrace\.http\./],
  [
    'Topics',
    /^(num\.partitions|default\.|min\.insync|auto\.create|delete\.topic|compression\.|message\.max|producer\.)/,
  ],
  ['Durability and disks', /^(log\.dirs?|log\.flush\..*|millrace\.(durability|journal|io|stop|scrub)\b.*)$/],
  ['Segments', /^log\.(segment|index|roll|message)\./],
  ['Retention', /^log\.(retention|cleanup|initial)\.|^millrace\.retention\./],
  ['Compaction', /^log\.cleaner\./],
  ['Consumer groups', /^(group|offsets?)\.|\.group\./],
  ['Transactions', /transaction/],
  ['Connections and requests', /connection|request|fetch|output/],
  ['Threads and memory', /^millrace\.(shard|pin|arena)/],
  ['Logging', /^millrace\.log\./],
  ['Other settings', /./],
]

/** The page with its tables replaced. Each stands between two comments that name it. */
export function withTables(page: string): string {
  const tables = {
    settings: settingsTables(),
    'topic configs': topicConfigsTable(),
    'refused settings': refusedTable(),
    'ignored settings': ignoredTable(),
  }
  return Object.entries(tables).reduce((text, [name, table]) => replaceTable(text, name, table), page)
}

function replaceTable(page: string, name: string, table: string): string {
  const [begin, end] = [`<!-- ${name}: written by npm run docs:settings -->`, `<!-- end of ${name} -->`]
  const [from, to] = [page.indexOf(begin), page.indexOf(end)]
  if (from < 0 || to < from) throw new Error(`docs/settings.md has no place for its ${name}: ${begin} … ${end}`)
  return `${page.slice(0, from + begin.length)}\n\n${table}\n\n${page.slice(to)}`
}

function settingsTables(): string {
  const sections = new Map(SECTIONS.map(([title]): [string, string[]] => [title, []]))
  for (const definition of DEFINITIONS.values()) {
    const [title] = SECTIONS.find(([, names]) => names.test(definition.name))!
    const { name, documentation } = definition
    sections.get(title)!.push(row(code(name), code(definition.default), allowedValues(definition), documentation))
  }
  return [...sections]
    .filter(([, rows]) => rows.length > 0)
    .map(([title, rows]) =>
      [`### ${title}`, '', row('Setting', 'Default', 'Values', 'Description'), RULE, ...rows].join('\n'),
    )
    .join('\n\n')
}

function topicConfigsTable(): string {
  const rows = [...topicConfigs.values()].map(({ name, default: value, synonyms, documentation }: TopicConfig) =>
    row(code(name), code(value), synonyms.map((synonym) => code(synonym.name)).join(', '), documentation),
  )
  return [row('Config', 'Default', 'Broker setting', 'Description'), RULE, ...rows].join('\n')
}

function refusedTable(): string {
  const rows = Array.from(PROTECTIVE_SETTINGS, ([name, words]) => row(code(name), `It ${words}.`))
  return [row('Setting', 'Why it prevents startup'), '|---|---|', ...rows].join('\n')
}

function ignoredTable(): string {
  const rows = HARMLESS_SETTINGS.map(({ names, reason }) => row(names.map(code).join(', '), reason))
  return [row('Settings', 'Why they can be ignored'), '|---|---|', ...rows].join('\n')
}

const RULE = '|---|---|---|---|'

function row(...cells: readonly string[]): string {
  return `|${cells.map((cell) => (cell === '' ? '  ' : ` ${cell.replaceAll('|', '\\|')} `)).join('|')}|`
}

function code(text: string | null): string {
  return text === null || text === '' ? '' : `\`${text}\``
}

function allowedValues({ type, min, max, values }: Definition): string {
  if (type === 'BOOLEAN') return '`true`, `false`'
  if (values !== undefined) return values.map(code).join(', ')
  if (min !== undefined && max !== undefined) return `${min} to ${max}`
  if (min !== undefined) return `from ${min}`
  return max === undefined ? '' : `up to ${max}`
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  writeFileSync(SETTINGS_PAGE, withTables(readFileSync(SETTINGS_PAGE, 'utf8')))
}
