// The files and commands of docs/cluster.md, for tests and scripts that run them verbatim.
import { readFileSync } from 'node:fs'

const PAGE = new URL('../../docs/cluster.md', import.meta.url)

export class ClusterPage {
  /** Each block has the heading or the bold words that it follows, and its lines. */
  readonly #blocks: { title: string; lines: string[]; isTaken: boolean }[] = []

  constructor() {
    let title = ''
    const parts = /^#+ ([^\n]*)$|^\*\*([^*]*?)\.?\*\*|^ *```\w+\n(.*?)^ *```/gms
    for (const [, heading, bold, code] of readFileSync(PAGE, 'utf8').matchAll(parts)) {
      if (code === undefined) title = heading ?? bold!
      else this.#blocks.push({ title, lines: code.trim().split(/\n */), isTaken: false })
    }
  }

  /** Returns the lines of the n-th block under this title. */
  lines(title: string, nth = 0): string[] {
    const block = this.#blocks.filter((each) => each.title === title)[nth]
    if (block === undefined) throw new Error(`docs/cluster.md has no block ${nth} under "${title}"`)
    block.isTaken = true
    return block.lines
  }

  /** Returns the file of "Start three nodes" with the node's own id and host name. */
  fileOf(id: number): string {
    const own = (line: string) =>
      /^(node\.id|listeners)=/.test(line) ? line.replace(/(?<=^node\.id=|node-)1\b/g, `${id}`) : line
    return `${this.lines('Start three nodes').map(own).join('\n')}\n`
  }

  /** Returns the commands of "Start three nodes" that their comments give to this node. */
  commandsOf(id: number): string[] {
    const others = id === 1 ? '# the others' : '# node 1'
    return this.lines('Start three nodes', 1).filter((line) => !line.endsWith(others))
  }

  /** The titles of the blocks that nobody has requested. */
  get untaken(): string[] {
    return this.#blocks.filter(({ isTaken }) => !isTaken).map(({ title }) => title)
  }
}
