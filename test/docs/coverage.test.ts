// Every code block of the manual has a runner, and every name in its prose exists.

import { readdirSync } from 'node:fs'
import { expect, test } from 'vitest'
import { BROKER_STATE } from '../../src/base/config/balance-definitions.ts'
import { DEFINITIONS } from '../../src/base/config/definitions.ts'
import { isSetterConfig } from '../../src/base/config/groups/dead-letter-topics.ts'
import { GROUP_CONFIGS } from '../../src/base/config/groups/group-configs.ts'
import { topicConfigs } from '../../src/base/config/topic-configs.ts'
import { GENERATION } from '../../src/base/model/peers.ts'
import { leafCommands } from './commands.ts'
import { type Block, hiddenConfigNames, PAGES, parseBlocks, ROOT, readPage, runnerOf } from './manual.ts'

/** sessions.test.ts and command.test.ts run all of their blocks. A script must name each of its own. */
function untaken(blocks: readonly Block[]): string[] {
  return blocks.flatMap((block) => {
    const { page, heading, nth } = block
    const runner = runnerOf(block)
    if (runner.endsWith('.test.ts')) return []
    const source = readPage(runner) + (page === 'docs/cluster.md' ? readPage('test/kit/cluster-page.ts') : '')
    const call = `.lines('${heading}'${nth === 0 ? '' : `, ${nth}`})`
    return source.includes(`'${page}'`) && source.includes(call) ? [] : [`${runner} lacks ${call} for ${page}`]
  })
}

const blocks = PAGES.flatMap((page) => parseBlocks(page))

test('each block that is assigned to a script is read from its page by that script', () => {
  expect(untaken(blocks)).toEqual([])
  const added = parseBlocks('docs/migration.md', '## New\n\n```sh\nmillrace status\n```\n')
  expect(untaken(added)).toEqual(["test/verify/hosts/migration.ts lacks .lines('New') for docs/migration.md"])
})

test('the parser finds every fence, and only runners that exist get blocks', () => {
  const fences = PAGES.flatMap((page) => readPage(page).match(/^\s*(?:```|~~~)/gm) ?? [])
  expect(blocks.length + blocks.filter(({ output }) => output !== undefined).length).toBe(fences.length / 2)
  // A script does not compare output, so a page must not promise any for its blocks.
  expect(blocks.filter((block) => block.output !== undefined && !runnerOf(block).endsWith('.test.ts'))).toEqual([])
})

const spans = PAGES.flatMap((page) => {
  const prose = readPage(page).replace(/^ *```.*?^ *```/gms, '')
  return Array.from(prose.matchAll(/`([^`\n]+)`/g), ([, span]) => ({ page, span: span! }))
})

test('commands in the prose exist, with their options', () => {
  const commands = leafCommands()
  const isValid = (span: string) => {
    const [, command] = [...commands].find(([name]) => `${span} `.startsWith(`${name} `)) ?? []
    const options = span.match(/--[\w-]+/g) ?? []
    // The overview of docs/command.md lists the subcommands of a command as alternatives.
    if (command === undefined)
      return span.split('\\|').every((each, i) => commands.has(i === 0 ? each : span.replace(/\S+$/, each)))
    return options.every((option) => command.options.some(({ long }) => long === option))
  }
  expect(spans.filter(({ span }) => /^millrace (?!start)/.test(span) && !isValid(span))).toEqual([])
})

test('npm scripts, settings and metrics in the prose exist', () => {
  const { scripts } = JSON.parse(readPage('package.json')) as { scripts: object }
  const metrics = readPage('docs/metrics.md')
  const stateFiles = readdirSync(`${ROOT}src/server/broker/directories`).map((name) =>
    readPage(`src/server/broker/directories/${name}`),
  )
  const hiddenPrefixes = hiddenConfigNames().map((name) => name.replace(/<.*/, ''))
  const unknown = spans.filter(({ span }) => {
    const [, script, setting, metric] = /^(?:npm run ([\w:]+)|(millrace\.[a-z\d.-]+)|(millrace_\w+))/.exec(span) ?? []
    if (setting !== undefined)
      return (
        !DEFINITIONS.has(setting) &&
        !topicConfigs.has(setting) &&
        !GROUP_CONFIGS.has(setting as never) &&
        !isSetterConfig(setting) &&
        ![...hiddenPrefixes, BROKER_STATE, GENERATION.name].includes(setting) &&
        !stateFiles.some((text) => text.includes(`'${setting}'`))
      )
    if (metric !== undefined) return !metrics.includes(`| \`${metric}\` |`)
    return script !== undefined && !(script in scripts)
  })
  expect(unknown).toEqual([])
})
