// Sets this broker's static `min.insync.replicas` as the cluster-wide default, if eligible leader replicas (KIP-966)
// are enabled and the cluster has no such default. A dedicated controller does not see the brokers' files, and would
// keep no replica eligible.
//
// Owner: the control thread.

import { ErrorCode, errorName } from '../../../base/model/error-codes.ts'
import { CONFIG_SET, MIN_INSYNC_REPLICAS } from '../../../base/model/protocol-values.ts'
import type { Log } from '../../../base/observe/log.ts'
import type { Reader } from '../../../base/wire/reader.ts'
import { incrementalAlterConfigs } from '../../../client/apis.ts'
import { isElrEnabled } from '../../../cluster/controller/eligible-replicas.ts'
import { RESOURCE_BROKER } from '../../../cluster/metadata/configs.ts'
import type { MetadataImage } from '../../../cluster/metadata/image.ts'
import type { ControllerChannel } from '../control/controller-channel.ts'

/** The channel looks for NOT_CONTROLLER at the top of a response. */
const alterOneResource = {
  ...incrementalAlterConfigs,
  read: (reader: Reader, version: number) => incrementalAlterConfigs.read(reader, version).responses[0]!,
}

export interface ClusterMinIsrOptions {
  readonly image: MetadataImage
  readonly channel: Pick<ControllerChannel, 'request'>
  readonly log: Pick<Log, 'warn'>
}

/** `image` must have caught up. A failed request is retried after the next change of the metadata. */
export function setClusterMinIsr(minIsr: number, { image, channel, log }: ClusterMinIsrOptions): void {
  if (minIsr <= 1) return
  const configs = [{ name: MIN_INSYNC_REPLICAS, configOperation: CONFIG_SET, value: `${minIsr}` }]
  const request = { resources: [{ resourceType: RESOURCE_BROKER, resourceName: '', configs }], validateOnly: false }
  let isSent = false
  const sendIfNeeded = async () => {
    if (isSent || !isElrEnabled({ image }) || image.configs.of(RESOURCE_BROKER, '')?.has(MIN_INSYNC_REPLICAS)) return
    isSent = true
    try {
      const { errorCode } = await channel.request(alterOneResource, request)
      if (errorCode !== ErrorCode.None) throw new Error(`the controller responds with ${errorName(errorCode)}`)
    } catch (error) {
      isSent = false
      log.warn(
        { err: error },
        `${MIN_INSYNC_REPLICAS}=${minIsr} is not set for the whole cluster yet, and will be retried`,
      )
    }
  }
  image.listen({ batchApplied: sendIfNeeded })
  sendIfNeeded()
}
