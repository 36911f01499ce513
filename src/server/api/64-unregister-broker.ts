// UnregisterBroker (key 64), version 0: removes the registration of a broker that will not return. Runs on the control
// thread.
import { Operation } from '../../base/model/acl.ts'
import { unregisterBrokerCodec } from '../../base/wire/generated/64-unregister-broker.ts'
import { defineControlApi } from './define-api.ts'
import { errorFields } from './errors.ts'

export const unregisterBroker = defineControlApi(
  unregisterBrokerCodec,
  async (request, context) => errorFields((await context.submit('unregister-broker', request)).error),
  { clusterOperation: Operation.Alter, errorResponse: errorFields },
)
