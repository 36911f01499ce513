// The code blocks of the manual, and the test or script that runs each. Scripts use this file too, so it does not
// import vitest.
import { readdirSync, readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'

export const ROOT = fileURLToPath(new URL('../..', import.meta.url))

export const PAGES = [
  'README.md',
  'CHANGELOG.md',
  'CONTRIBUTING.md',
  'src/base/wire/README.md',
  'examples/vitest/README.md',
  ...readdirSync(`${ROOT}docs`).flatMap((name) => (name.endsWith('.md') ? [`docs/${name}`] : [])),
]

/** Each of these pages goes on with the broker and the topics of the one before. */
export const COMMAND_PAGES = ['docs/command.md', 'docs/records.md', 'docs/administration.md']

export interface Block {
  readonly page: string
  /** The nearest heading above the block. */
  readonly heading: string
  /** The number of earlier blocks under that heading. */
  readonly nth: number
  readonly language: string
  readonly lines: readonly string[]
  /** The `text` block that follows: the expected output of the last line. */
  output?: string
}

/** The blocks under these headings show one cluster of four nodes. */
const OF_FOUR_NODES = ['Add a node', 'Balancing and self-healing', 'Drain a node', 'Troubleshooting by symptom']

/**
 * The first rule that matches names the runner of a block. Scripts take what needs Java, root, several hosts or
 * minutes.
 */
const RUNNERS: readonly (readonly [runner: string, matches: (block: Block) => boolean])[] = [
  ['test/docs/programs.test.ts', ({ language }) => language === 'ts'],
  ['test/verify/client-package.ts', ({ heading }) => heading === 'The client alone'],
  ['test/verify/install.ts', ({ heading }) => ['From a git URL', 'Build the add-on'].includes(heading)],
  ['test/verify/clone.ts', ({ lines }) => lines[0]!.startsWith('npm ')],
  ['test/docs/sessions.test.ts', ({ heading }) => heading === 'Restore a deleted topic'],
  ['test/docs/sessions.test.ts', ({ page, heading }) => /mirroring/.test(page) && heading === 'Try it on one machine'],
  ['test/multi-node/added-node.test.ts', ({ heading }) => OF_FOUR_NODES.includes(heading)],
  ['test/features/tier/drill.test.ts', ({ page }) => page === 'docs/restore.md'],
  ['test/multi-node/unasked-moves.test.ts', ({ page }) => page === 'docs/balancing.md'],
  ['test/verify/hosts/cluster.ts', ({ page }) => page === 'docs/cluster.md'],
  ['test/verify/hosts/listeners.ts', ({ page }) => page === 'docs/listeners.md'],
  ['test/verify/kubernetes/plays.ts', ({ page }) => page === 'docs/kubernetes.md'],
  ['test/verify/hosts/migration.ts', ({ page }) => page === 'docs/migration.md'],
  ['test/verify/mirror-sites.ts', ({ page }) => page === 'docs/mirroring.md'],
  ['test/verify/secure-hosts.ts', ({ page }) => page === 'docs/security.md'],
  ['test/verify/secure-rolling.ts', ({ page }) => page === 'docs/securing.md'],
  ['test/verify/queue-worker.ts', ({ heading }) => heading === 'Write a worker'],
  ['test/docs/authentication.test.ts', ({ page }) => page === 'docs/authentication.md'],
  ['test/docs/security.test.ts', ({ page, heading }) => /acls|quotas/.test(page) || heading === 'Security'],
  ['test/verify/controller-changes.ts', ({ heading }) => heading === 'Add and remove controllers'],
  ['test/apps/cli/apply/apply.test.ts', ({ heading }) => heading === 'Apply a file'],
  ['test/scenarios/damage.test.ts', ({ heading }) => heading === 'Records that no replica has'],
  ['test/docs/command.test.ts', ({ page }) => COMMAND_PAGES.includes(page)],
  ['test/docs/sessions.test.ts', () => true],
]

export function runnerOf(block: Block): string {
  return RUNNERS.find(([, matches]) => matches(block))![0]
}

export function readPage(page: string): string {
  return readFileSync(`${ROOT}${page}`, 'utf8')
}

export function parseBlocks(page: string, text = readPage(page)): Block[] {
  const blocks: Block[] = []
  let heading = ''
  for (const [, title, indent, language, code] of text.matchAll(/^#+ ([^\n]*)$|^( *)```(\w*)\n(.*?)\n *```$/gms)) {
    const previous = blocks.at(-1)
    if (title !== undefined) heading = title
    else if (language === 'text' && previous?.language === 'sh' && previous.heading === heading && !previous.output) {
      previous.output = code!
    } else {
      const lines = code!.split('\n').map((line) => line.slice(indent!.length))
      const nth = previous?.heading === heading ? previous.nth + 1 : 0
      blocks.push({ page, heading, nth, language: language!, lines })
    }
  }
  return blocks
}

/** Matches the output that a page shows, in which `…` stands for any lines. */
export function patternOf(expected: string): RegExp {
  return new RegExp(`^${expected.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&').replaceAll('…', '[^]*')}$`)
}

/**
 * A page whose blocks a script takes one by one. coverage.test.ts finds the calls of `lines` in the script's source.
 */
export class Page {
  readonly #path: string
  readonly #blocks: readonly Block[]

  constructor(path: string) {
    this.#path = path
    this.#blocks = parseBlocks(path)
  }

  lines(heading: string, nth = 0): readonly string[] {
    const block = this.#blocks.find((each) => each.heading === heading && each.nth === nth)
    if (block === undefined) throw new Error(`${this.#path} has no block ${nth} under "${heading}"`)
    return block.lines
  }
}

/** Returns the names of all typed state, as the source defines them: `millrace.balance.lease.<brokerId>`. */
export function hiddenConfigNames(): string[] {
  return readdirSync(`${ROOT}src`, { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.ts'))
    .flatMap((path) => [...readPage(`src/${path}`).matchAll(/new TypedState[^(]*\(\{\s*name: '([^']+)'/g)])
    .map(([, name]) => name!)
}
