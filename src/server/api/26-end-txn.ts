// EndTxn (key 26), versions 0-5: commits or aborts a transaction. Runs on the connection's shard, which calls the
// transaction coordinator. It responds once the outcome is durable, before every partition has its marker.
//
//   v5  the response has the producer's next id and epoch
import { Operation } from '../../base/model/acl.ts'
import { endTxnCodec } from '../../base/wire/generated/26-end-txn.ts'
import { defineShardApi } from './define-api.ts'
import { callTxnCoordinator } from './transaction-calls.ts'

const NONE = -1

export const endTxn = defineShardApi(endTxnCodec, async (request, context) => {
  const { response, error } = await callTxnCoordinator(
    context,
    Operation.Write,
    endTxnCodec,
    request.transactionalId,
    request,
  )
  return response ?? { errorCode: error, producerId: NONE, producerEpoch: NONE }
})
