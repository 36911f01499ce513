// ShareAcknowledge (key 79), versions 1-2: accepts, releases, rejects or renews acquired records (KIP-932).
//
// The response comes when the state is committed. With millrace's `onlyCounts` it describes the group's records instead.
//
//   v2  renew (KIP-1222)
import type { ShareCounts } from '../../client/share-requests.ts'
import { Operation } from '../../model/acl.ts'
import { ErrorCode } from '../../model/error-codes.ts'
import {
  type ShareAcknowledgeRequest,
  ShareAcknowledgeResponse,
  writeShareAcknowledgeResponse,
} from '../../wire/generated/79-share-acknowledge.ts'
import type { Writer } from '../../wire/writer.ts'
import type { Gate } from '../gate.ts'
import { CLOSING_EPOCH, OPENING_EPOCH } from './sessions.ts'
import { ShareCall, type ShareContext, type ShareRow } from './share-call.ts'

/** Each response is filled in and encoded at once, so one serves the thread. */
const response = new ShareAcknowledgeResponse()

export class ShareAcknowledgeCall extends ShareCall {
  /** It is null unless the request asks only for counts. */
  readonly #counts: Map<ShareRow, ShareCounts> | null

  constructor(context: ShareContext, gate: Gate, request: ShareAcknowledgeRequest) {
    super(context, gate, request)
    this.#counts = request.onlyCounts ? new Map() : null
  }

  override async start(): Promise<void> {
    this.error = await (this.#counts === null ? this.#acknowledge() : this.#count(this.#counts))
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
        if (this.#counts !== null) Object.assign(data, this.#counts.get(row))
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

  async #count(counts: Map<ShareRow, ShareCounts>): Promise<number> {
    const error = this.groupError(Operation.Describe)
    if (error !== ErrorCode.None) return error
    const { groupId } = this.member
    const counting = Array.from(this.rows.values(), async (row) => {
      const route = this.routeOf(row, Operation.Describe)
      if (typeof route === 'number') row.acknowledgeError = route
      else counts.set(row, await this.context.shards.call(route.shard, 'counts', { groupId, handle: route.handle }))
    })
    await Promise.all(counting)
    return ErrorCode.None
  }
}
