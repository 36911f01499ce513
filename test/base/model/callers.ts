import { ANONYMOUS, type Caller } from '../../../src/base/model/caller.ts'

export function callerNamed(clientId: string, clientHost = '/127.0.0.1'): Caller {
  return { principal: ANONYMOUS, clientId, clientHost, listenerName: 'PLAINTEXT' }
}
