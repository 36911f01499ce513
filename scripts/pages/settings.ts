// The tables of docs/settings.md, from the definitions in src/base/config/.
import { DEFINITIONS, type Definition } from '../../src/base/config/definitions.ts'
import { GROUP_CONFIGS } from '../../src/base/config/groups/group-configs.ts'
import { HARMLESS_SETTINGS } from '../../src/base/config/harmless-settings.ts'
import { PROTECTIVE_SETTINGS } from '../../src/base/config/protective-settings.ts'
import { topicConfigs } from '../../src/base/config/topic-configs.ts'
import { code, sections, table } from './markdown.ts'

const SECTIONS: readonly (readonly [title: string, names: RegExp])[] = [
  ['Node', /^(process\.roles|node\.id|broker\.(id|rack)|config\.providers)$/],
  ['Cluster', /^(broker|initial\.broker|log\.dir\.failure|controller\.quorum|(millrace\.)?metadata)\./],
  ['Replication', /^(replica|auto\.leader|leader|unclean)\./],
  ['TLS', /^(ssl|millrace\.tls)\./],
  ['SASL', /^(sasl|delegation)\.|authentication|reauth/],
  ['Authorization', /^(authorizer|principal|super|allow|millrace\.(audit|insecure|security))\b/],
  ['Quotas', /quota/],
  ['Schema registry', /^millrace\.schema\./],
  ['Client telemetry', /^telemetry\./],
  ['Listeners', /listener|^security\.inter|^millrace\.http\./],
  [
    'Topics',
    /^(num\.partitions|default\.|min\.insync|auto\.create|delete\.topic|compression\.|message\.max|max\.decompressed|producer\.|millrace\.(records|deletion|producers))/,
  ],
  ['Durability and disks', /^(log\.dirs?|log\.flush\..*|millrace\.(durability|journal|write|io|stop|scrub)\b.*)$/],
  ['Segments', /^log\.(segment|index|roll|message)\./],
  ['Retention', /^log\.(retention|cleanup|initial)\.|^millrace\.retention\./],
  ['Balancing', /^(millrace\.balance|cordoned)\./],
  ['Mirrors', /^millrace\.mirror\./],
  ['Tiered storage', /^(remote|log\.(local|remote)|millrace\.(tier|state))\./],
  ['Compaction', /^log\.cleaner\./],
  ['Share groups', /(^|\.)share\.|^errors\.deadletterqueue\./],
  ['Consumer groups', /^(group|offsets?|millrace\.rebalance)\.|\.group\./],
  ['Transactions', /transaction/],
  ['Connections and requests', /connection|request|fetch|output/],
  ['Threads and memory', /^millrace\.(shard|pin|arena)/],
  ['Logging', /^millrace\.log\./],
]

export function settingsTables(): Record<string, string> {
  return {
    settings: sections(
      SECTIONS,
      ['Setting', 'Default', 'Values', 'Description'],
      Array.from(DEFINITIONS.values(), (each) => [
        each.name,
        code(each.default),
        allowedValues(each),
        each.documentation,
      ]),
    ),
    'topic configs': table(
      ['Config', 'Default', 'Broker setting', 'Description'],
      [...topicConfigs.values()]
        .filter(({ isInternal }) => !isInternal)
        .map(({ name, default: value, synonyms, documentation }) => [
          code(name),
          code(value),
          synonyms.map((synonym) => code(synonym.name)).join(', '),
          documentation,
        ]),
    ),
    'group configs': table(
      ['Config', 'Default', 'Broker setting', 'Description'],
      [...GROUP_CONFIGS]
        .filter(([, { isInternal }]) => !isInternal)
        .map(([name, config]) => {
          const { default: value, documentation } = DEFINITIONS.get(config.setting ?? '') ?? config
          return [code(name), code(value), code(config.setting ?? null), documentation!]
        }),
    ),
    'rejected settings': table(
      ['Setting', 'Why it prevents startup'],
      Array.from(PROTECTIVE_SETTINGS, ([name, reason]) => [code(name), `It ${reason}.`]),
    ),
    'ignored settings': table(
      ['Settings', 'Why they can be ignored'],
      HARMLESS_SETTINGS.map(({ names, reason }) => [names.map(code).join(', '), reason]),
    ),
  }
}

function allowedValues({ type, min, max, values }: Definition): string {
  if (type === 'BOOLEAN') return '`true`, `false`'
  if (values !== undefined) return values.map(code).join(', ')
  if (min !== undefined && max !== undefined) return `${min} to ${max}`
  if (min !== undefined) return `from ${min}`
  return max === undefined ? '' : `up to ${max}`
}
