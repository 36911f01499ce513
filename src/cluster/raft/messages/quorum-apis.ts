// Finds the API for a quorum request: by its type for those that this node sends, and by its key for those that it
// serves.
import type { QuorumRequest, QuorumResponse } from '../machine/quorum-messages.ts'
import { addVoter, removeVoter, updateVoter } from './change-voters.ts'
import { beginEpoch, endEpoch } from './epochs.ts'
import { fetch } from './fetch.ts'
import { fetchSnapshot } from './fetch-snapshot.ts'
import type { QuorumApi, ServedQuorumApi } from './quorum-api.ts'
import { vote } from './vote.ts'

/** Each entry handles only one kind of request, which the request's type selects. */
type AnyQuorumApi = QuorumApi<QuorumRequest, QuorumResponse>
type AnyServedApi = ServedQuorumApi<QuorumRequest, QuorumResponse>

const sentApis = {
  vote,
  'begin-epoch': beginEpoch,
  'end-epoch': endEpoch,
  fetch,
  'fetch-snapshot': fetchSnapshot,
  add: addVoter,
  remove: removeVoter,
  update: updateVoter,
} as unknown as Readonly<
  Record<Exclude<QuorumRequest['type'], 'change-voters'> | 'add' | 'remove' | 'update', AnyQuorumApi>
>

export function sentApiOf(request: QuorumRequest): AnyQuorumApi {
  return sentApis[request.type === 'change-voters' ? request.change : request.type]
}

/** The served APIs by key. */
export const servedQuorumApis: ReadonlyMap<number, AnyServedApi> = /* @__PURE__ */ new Map(
  /* @__PURE__ */ [fetch, vote, beginEpoch, endEpoch, fetchSnapshot, addVoter, removeVoter, updateVoter].map(
    (served) => [served.api.key, served as unknown as AnyServedApi],
  ),
)
