// The connections and caches of each identity. Nothing that one identity has fetched is shown to another.
//
// A workspace with TLS or a login is replaced after half a minute, so that it takes up renewed certificates, and the
// brokers see no idle connections of users.

import { firstOfLargestOwner } from '../../base/lib/largest-owner.ts'
import type { Route } from '../../server/broker/http/console-node.ts'
import { BrokerLink } from './broker-link.ts'
import { TopicCatalogue } from './topic-catalogue.ts'
import { TopicLists } from './topics.ts'

export const WORKSPACE_MS = 30_000
/** Each may hold the metadata of all topics. One more ends the oldest of the user who has the most. */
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

/** A session, or the node itself. */
export interface WorkspaceOwner {
  /** It stands for the credentials. */
  readonly identity: string
  readonly user: string | null
}

interface Kept extends WorkspaceOwner {
  readonly workspace: Workspace
  readonly timer: NodeJS.Timeout | undefined
}

export class Workspaces {
  readonly #kept = new Map<string, Kept>()

  /** The workspace stays open until `action` is done. */
  async use<Result>(
    owner: WorkspaceOwner,
    route: Route,
    action: (workspace: Workspace) => Promise<Result>,
  ): Promise<Result> {
    const workspace = this.#kept.get(owner.identity)?.workspace ?? this.#add(owner, route)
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

  /** Forgets all that was fetched. */
  endAll(): void {
    for (const identity of this.#kept.keys()) this.end(identity)
  }

  #add(owner: WorkspaceOwner, route: Route): Workspace {
    const { identity } = owner
    if (this.#kept.size === WORKSPACES_MAX)
      this.end(firstOfLargestOwner([...this.#kept.values(), owner], ({ user }) => user).identity)
    const workspace = new Workspace(route)
    const isAnonymous = route.tls === null && route.login === null
    const timer = isAnonymous ? undefined : setTimeout(() => this.end(identity), WORKSPACE_MS)
    this.#kept.set(identity, { ...owner, workspace, timer })
    return workspace
  }
}
