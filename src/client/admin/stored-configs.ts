// Reads configs as they are stored. A broker describes some of them otherwise, for the sake of generic tools: see
// base/config/protection/own-configs.ts.
import { changeableDefaults } from '../../base/config/changeable-defaults.ts'
import { isProtection, isUnknownToKafka } from '../../base/config/protection/own-configs.ts'
import type {
  DescribeConfigsRequest,
  DescribeConfigsResponse,
  DescribeConfigsResult,
} from '../../base/wire/generated/32-describe-configs.ts'
import { type ClientApi, describeConfigs } from '../apis.ts'

/** Kafka's number for this type of resource. */
const BROKER = 4

/** This is DescribeConfigs for millrace's own commands and services. */
export const describeStoredConfigs: ClientApi<DescribeConfigsRequest, DescribeConfigsResponse> = {
  ...describeConfigs,
  read(reader, version) {
    const response = describeConfigs.read(reader, version)
    return { ...response, results: response.results.map(asStored) }
  },
}

function asStored(result: DescribeConfigsResult): DescribeConfigsResult {
  const configs = result.configs.map((config) => {
    const { name, value, synonyms, configSource, readOnly } = config
    if (!isUnknownToKafka(name)) return config
    return {
      ...config,
      configSource: isProtection(name, value) ? (synonyms[0]?.source ?? configSource) : configSource,
      readOnly: readOnly && result.resourceType === BROKER && !changeableDefaults.has(name),
    }
  })
  return { ...result, configs }
}
