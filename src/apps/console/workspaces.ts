// The connections and caches of each identity. Nothing that one identity has fetched is shown to another.
//
// A broker keeps the connections of a deleted user. So a workspace with credentials is replaced after half a minute,
// and the next one must log in again.
import type { Route } from '../../server/broker/http/console-node.ts'
import { BrokerLink } from './broker-link.ts'
import { TopicCatalogue } from './topic-catalogue.ts'
import { TopicLists } from './topics.ts'

export const WORKSPACE_MS = 30_000
/** Each may hold the metadata of all topics. One more ends the oldest, whose user then only has to connect again. */
export const WORKSPACES_MAX = 16

export class Workspace {
  readonly link: BrokerLink
  readonly catalogue = new TopicCatalogue()
  readonly topics = new TopicLists(this.catalogue)
  #holds = 1

  constructor(route: Route) {
    this.link = new BrokerLink(route)
  }

  hold(): void {
    this.#holds++
  }

  release(): void {
    if (--this.#holds === 0) this.link.close()
  }
}

export class Workspaces {
  readonly #kept = new Map<string, { readonly workspace: Workspace; readonly timer: NodeJS.Timeout | undefined }>()

  /** `identity` stands for the credentials of `route`. The workspace stays open until `action` is done. */
  async use<Result>(
    identity: string,
    route: Route,
    action: (workspace: Workspace) => Promise<Result>,
  ): Promise<Result> {
    const workspace = this.#kept.get(identity)?.workspace ?? this.#add(identity, route)
    workspace.hold()
    try {
      return await action(workspace)
    } finally {
      workspace.release()
    }
  }

  end(identity: string): void {
    const kept = this.#kept.get(identity)
    this.#kept.delete(identity)
    clearTimeout(kept?.timer)
    kept?.workspace.release()
  }

  #add(identity: string, route: Route): Workspace {
    if (this.#kept.size === WORKSPACES_MAX) this.end(this.#kept.keys().next().value!)
    const workspace = new Workspace(route)
    const isAnonymous = route.tls === null && route.login === null
    const timer = isAnonymous ? undefined : setTimeout(() => this.end(identity), WORKSPACE_MS)
    this.#kept.set(identity, { workspace, timer })
    return workspace
  }
}
