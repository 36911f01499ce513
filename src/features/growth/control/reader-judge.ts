// Judges the groups that read a topic for a user who may not describe them all. It asks the coordinators as this node.
//
// Thread: control.

import pLimit from 'p-limit'
import { Operation } from '../../../base/model/acl.ts'
import { Cluster } from '../../../client/admin/cluster.ts'
import { isRequestFailure } from '../../../client/client.ts'
import { VIEW_TIMEOUT_MS } from '../../../client/routing/connections.ts'
import { NodeLink } from '../../../client/routing/node-link.ts'
import {
  type AuthorizationContext,
  isGroupAllowed,
  isTopicAllowed,
  silently,
  topicDenied,
} from '../../../server/api/permissions.ts'
import type { ServingNode } from '../../../server/broker/service.ts'
import { judgeAsNode } from '../admin/reader-check.ts'
import type { ReadersQuestion, ReadersVerdict } from '../model/calls.ts'

export class ReaderJudge {
  ownRoute: ServingNode['ownRoute'] = null
  /** A check holds the descriptions of all groups that read the topic, so only one runs at a time. */
  readonly #turns = pLimit(1)

  async judge(question: ReadersQuestion, user: AuthorizationContext): Promise<ReadersVerdict | null> {
    if (!isTopicAllowed(user, Operation.Alter, question.topic)) throw new Error(topicDenied.message)
    const mayDescribe = (group: string) => isGroupAllowed(silently(user), Operation.Describe, group)
    return this.#turns(() => this.#ask(question, mayDescribe))
  }

  async #ask(question: ReadersQuestion, mayDescribe: (group: string) => boolean): Promise<ReadersVerdict | null> {
    const route = this.ownRoute?.()
    if (!route) return null
    const link = new NodeLink(route, { clientId: 'millrace-growth' })
    try {
      return await judgeAsNode((await Cluster.through(link, VIEW_TIMEOUT_MS)).cluster, question, mayDescribe)
    } catch (error) {
      if (isRequestFailure(error)) return null
      throw error
    } finally {
      link.close()
    }
  }
}
