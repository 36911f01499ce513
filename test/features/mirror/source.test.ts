// What a command learns of a mirror's source while that elects leaders.
import { afterAll, expect, test, vi } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { RefusedError } from '../../../src/client/client.ts'
import { SourceCluster } from '../../../src/features/mirror/service/source.ts'

const source = new SourceCluster({ name: 'east', bootstrap: [{ host: '127.0.0.1', port: 1 }], security: {} } as never)
afterAll(() => source.router.close())

test('a survey looks a leader up again that has just changed, but gives up at a refusal', async () => {
  const metadata = vi.spyOn(source, 'metadata').mockResolvedValue({ clusterId: 'c', brokerIds: [1], topics: new Map() })
  const survey = vi.spyOn(source, 'survey').mockResolvedValue([])
  survey.mockRejectedValueOnce(new RefusedError(ErrorCode.NotLeaderOrFollower, 'no offsets'))
  expect((await source.surveyWithRetries(() => [])).topics).toEqual([])
  expect(metadata).toHaveBeenCalledTimes(2)

  survey.mockRejectedValueOnce(new RefusedError(ErrorCode.TopicAuthorizationFailed, 'no offsets'))
  await expect(source.surveyWithRetries(() => [])).rejects.toThrow('TOPIC_AUTHORIZATION_FAILED')
})
