// The file and the commands of docs/cluster.md for each node, for tests and scripts that run them verbatim.
import { Page } from '../docs/manual.ts'

export class ClusterPage extends Page {
  constructor() {
    super('docs/cluster.md')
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
}
