// ShareAcknowledge (key 79), versions 1-2: accepts, releases, rejects or renews acquired records (KIP-932).
//
// The response comes when the state is committed. With millrace's `onlyCounts` it counts the group's records instead,
// and with `listsFrom` it also lists them.
//
//   v2  renew (KIP-1222)

import { Operation } from '../../../base/model/acl.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { OPEN_KINDS, type OpenKind, type OpenRecords } from '../../../base/model/open-records.ts'
import { CLOSING_EPOCH, OPENING_EPOCH } from '../../../base/model/protocol-values.ts'
import {
  type ShareAcknowledgeRequest,
  ShareAcknowledgeResponse,
  writeShareAcknowledgeResponse,
} from '../../../base/wire/generated/79-share-acknowledge.ts'
import type { Writer } from '../../../base/wire/writer.ts'
import type { ShareCounts } from '../../../client/share-requests.ts'
import type { Gate } from '../gate.ts'
import { ShareCall, type ShareContext, type ShareRow } from './share-call.ts'

/** Each response is filled in and encoded at once, so one serves the thread. */
const response = new ShareAcknowledgeResponse()

export class ShareAcknowledgeCall extends ShareCall {
  /** It is null unless the request asks only for counts. */
  readonly #counts: Map<ShareRow, ShareCounts & { readonly listed: OpenRecords[] | null }> | null
  readonly #listing: { readonly kind: OpenKind; readonly from: number } | null

  constructor(context: ShareContext, gate: Gate, request: ShareAcknowledgeRequest) {
    super(context, gate, request)
    this.#counts = request.onlyCounts ? new Map() : null
    const kind = OPEN_KINDS[request.listed]
    this.#listing = request.listsFrom >= 0 && kind !== undefined ? { kind, from: request.listsFrom } : null
  }

  override async start(): Promise<void> {
    this.error = await (this.#counts === null ? this.#acknowledge() : this.#count())
    this.ready()
  }

  override encode(writer: Writer): void {
    for (const [topicId, rows] of this.fillHead(response)) {
      const topic = response.responses.add()
      topic.topicId = topicId
      for (const row of rows) {
        const data = topic.partitions.add()
        data.partitionIndex = row.partition
        data.errorCode = row.acknowledgeError
        this.fillLeader(row, data, response.nodeEndpoints)
        if (this.#counts === null) continue
        const { listed = null, ...counts } = this.#counts.get(row) ?? {}
        Object.assign(data, counts, { isListed: listed !== null })
        for (const range of listed ?? []) Object.assign(data.openRecords.add(), range)
      }
    }
    writeShareAcknowledgeResponse(writer, this.apiVersion, response)
  }

  override finish(): void {
    this.clearCall()
  }

  async #acknowledge(): Promise<number> {
    const { member, epoch } = this
    const { sessions } = this.context
    const error = this.memberError() || (epoch === OPENING_EPOCH ? ErrorCode.InvalidShareSessionEpoch : ErrorCode.None)
    if (error !== ErrorCode.None) return error
    const step = sessions.step({ ...member, epoch, added: [], forgotten: [] })
    const session = 'then' in step ? await step : step
    if (session.error !== ErrorCode.None) return session.error
    const byShard = this.acknowledgementsByShard([...this.rows.values()])
    const visits = Array.from(byShard, ([shard, acknowledging]) => this.visit(shard, acknowledging, null))
    await Promise.all([...visits, epoch === CLOSING_EPOCH && sessions.release(member)])
    return ErrorCode.None
  }

  /**
   * A list has the errors of handlers, and loads the group's state as a fetch does. So it needs the rights of a member.
   */
  async #count(): Promise<number> {
    const listing = this.#listing
    const operation = listing === null ? Operation.Describe : Operation.Read
    const error = this.groupError(operation)
    if (error !== ErrorCode.None) return error
    const { groupId } = this.member
    const { shards } = this.context
    const counting = Array.from(this.rows.values(), async (row) => {
      const route = this.routeOf(row, operation)
      if (typeof route === 'number') {
        row.acknowledgeError = route
        return
      }
      const { shard, handle } = route
      const listed = listing && (await shards.call(shard, 'list', { groupId, handle, ...listing }))
      this.#counts!.set(row, { ...(await shards.call(shard, 'counts', { groupId, handle })), listed })
    })
    await Promise.all(counting)
    return ErrorCode.None
  }
}
