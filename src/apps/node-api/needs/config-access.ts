// Reads and changes the configs of a topic or a group, for meet-needs.ts.

import { ErrorCode } from '../../../base/model/error-codes.ts'
import { DYNAMIC_GROUP_CONFIG, DYNAMIC_TOPIC_CONFIG } from '../../../base/model/protocol-values.ts'
import { type ConfigEdit, editConfigs, optionalConfigsOf } from '../../../client/admin/configs.ts'
import { type Client, throwIfError } from '../../../client/client.ts'
import { metadataOf } from '../../../client/routing/metadata.ts'
import { mayPass } from '../../../client/routing/retries.ts'

export type Subject = { readonly topic: string } | { readonly group: string }

export interface FoundConfigs {
  /** It has every config that the broker knows, with its default if nobody has set it. */
  readonly values: ReadonlyMap<string, string | null>
  /** These are set on the topic or the group itself. */
  readonly setNames: ReadonlySet<string>
}

export interface ConfigRefusal {
  readonly code: number
  readonly message: string
}

export interface ConfigAccess {
  /** Resolves to undefined if the user lacks the right. */
  read(subject: Subject): Promise<FoundConfigs | undefined>
  /** Resolves to null if all edits are made. */
  edit(subject: Subject, edits: readonly ConfigEdit[]): Promise<ConfigRefusal | null>
}

export function isDenial(code: number): boolean {
  return code === ErrorCode.TopicAuthorizationFailed || code === ErrorCode.GroupAuthorizationFailed
}

export function labelOf(subject: Subject): string {
  return 'topic' in subject ? `topic ${subject.topic}` : `group ${subject.group}`
}

/** `atBroker` may repeat its call after a retriable error. */
export function accessAtBrokers(
  atBroker: <Result>(subject: string, send: (broker: Client) => Promise<Result>) => Promise<Result>,
  validateOnly = false,
): ConfigAccess {
  return {
    read: (subject) =>
      atBroker(labelOf(subject), async (broker) => {
        const [result] = await optionalConfigsOf(broker, [subject], null)
        if (result === undefined || isDenial(result.errorCode)) return undefined
        if (result.errorCode === ErrorCode.UnknownTopicOrPartition && (await isHidden(broker, result.resourceName)))
          return undefined
        throwIfError(result.errorCode, result.errorMessage)
        const ownSource = 'topic' in subject ? DYNAMIC_TOPIC_CONFIG : DYNAMIC_GROUP_CONFIG
        const own = result.configs.filter(({ configSource }) => configSource === ownSource)
        return {
          values: new Map(result.configs.map(({ name, value }) => [name, value])),
          setNames: new Set(own.map(({ name }) => name)),
        }
      }),
    edit: (subject, edits) =>
      atBroker(labelOf(subject), async (broker) => {
        const { errors, errorCode = ErrorCode.None } = await editConfigs(broker, subject, edits, validateOnly)
        if (mayPass(errorCode)) throwIfError(errorCode)
        return errorCode === ErrorCode.None ? null : { code: errorCode, message: errors.join() }
      }),
  }
}

/** A user who may not describe a topic cannot have created it, so it is no use to wait for it. */
async function isHidden(broker: Client, topic: string): Promise<boolean> {
  return (await metadataOf(broker, [topic])).topics[0]?.errorCode === ErrorCode.TopicAuthorizationFailed
}
