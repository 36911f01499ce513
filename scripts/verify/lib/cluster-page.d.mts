// Declares what tests use of cluster-page.mjs.
export class ClusterPage {
  fileOf(id: number): string
  commandsOf(id: number): string[]
}
